export * from '../shared/quantities.ts'
