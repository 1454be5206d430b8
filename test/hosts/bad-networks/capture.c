/*
 * capture: prints a line for each TCP segment on eth0 that opens a connection or carries data:
 * "UNIX_MS SOURCE SOURCE_PORT TARGET TARGET_PORT SEQUENCE BYTES LOCK". LOCK is 1 if the data's beginning names a lock file, and else 0.
 * The kernel takes the times, so they are right even if this program gets no CPU. Its first line is "ready". IPv4 only.
 */

#define _GNU_SOURCE

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>

/** Holds the frames of a full link for more than 10 s. */
#define BUFFER_BYTES (64 << 20)
/** Of each packet. The headers of IP and TCP have at most 60 bytes each, and the rest holds the first line of a request. */
#define KEPT_BYTES 512
/** The names of all lock files begin with it. */
#define LOCK_NAME ".paceline-in-use"

static int open_capture(void) {
  int capture = socket(AF_PACKET, SOCK_DGRAM, 0);
  struct sockaddr_ll device = {.sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL), .sll_ifindex = (int)if_nametoindex("eth0")};
  if (capture < 0 || setsockopt(capture, SOL_SOCKET, SO_TIMESTAMP, &(int){1}, sizeof(int)) < 0 ||
      setsockopt(capture, SOL_SOCKET, SO_RCVBUFFORCE, &(int){BUFFER_BYTES}, sizeof(int)) < 0 ||
      bind(capture, (struct sockaddr *)&device, sizeof device) < 0) {
    perror("capture");
    exit(1);
  }
  return capture;
}

static void print_segment(const struct iphdr *ip, size_t kept, const struct timeval *time) {
  if (ip->version != 4 || ip->protocol != IPPROTO_TCP) return;
  const struct tcphdr *tcp = (const struct tcphdr *)((const char *)ip + 4 * ip->ihl);
  int bytes = ntohs(ip->tot_len) - 4 * ip->ihl - 4 * tcp->doff;
  if (bytes == 0 && (!tcp->syn || tcp->ack)) return;

  printf("%lld ", (long long)time->tv_sec * 1000 + time->tv_usec / 1000);
  printf("%s %d ", inet_ntoa((struct in_addr){ip->saddr}), ntohs(tcp->source));
  printf("%s %d ", inet_ntoa((struct in_addr){ip->daddr}), ntohs(tcp->dest));
  printf("%u %d %d\n", ntohl(tcp->seq), bytes, memmem(ip, kept, LOCK_NAME, strlen(LOCK_NAME)) != NULL);
}

int main(void) {
  int capture = open_capture();
  puts("ready");

  _Alignas(struct iphdr) char packet[KEPT_BYTES];
  _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct timeval))];
  struct iovec part = {.iov_base = packet, .iov_len = sizeof packet};
  for (;;) {
    fflush(stdout);
    struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof control};
    ssize_t kept = recvmsg(capture, &message, 0);
    if (kept < 0) {
      // The device goes away at the end of a story.
      if (errno == ENETDOWN) return 0;
      perror("capture");
      return 1;
    }
    print_segment((struct iphdr *)packet, (size_t)kept, (struct timeval *)CMSG_DATA(CMSG_FIRSTHDR(&message)));
  }
}
