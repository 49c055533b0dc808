// Package estimate has the text in which a gateway says what a call has probably used, when it charges the call its
// worst case. The worst case protects a dollar limit; capabilities that are derived from cost follow the estimate.
//
//	input_tokens=1200,output_tokens=40,reasoning_tokens=10;input_tokens=0,output_tokens=0
//
// A semicolon begins the usage of the event's next part. A part without a usage has used nothing.
//
// The text travels in an event's metadata, which every release stores and passes on. It always has a comma, at which a
// gateway of any release splits its header Bursar-Metadata, so no caller of a gateway can state one.
package estimate
