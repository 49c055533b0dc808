// Package kernelboot tells the runs of the operating system's kernel apart. A file that was written without a sync is whole
// after a crash of its process, but not after a crash of the machine.
package kernelboot
