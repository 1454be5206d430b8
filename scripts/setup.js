// The released name of the setup, which users' scripts call.
import './setup.cjs'
