// An event loop runs on a thread, so whoever imports this module gets the threads too.
@_exported import FreshetThreads
