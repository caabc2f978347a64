// This target has no declarations. SwiftPM needs a header.
