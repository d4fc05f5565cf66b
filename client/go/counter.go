package synod

import (
	"bytes"
	"context"
	"strconv"

	"example.org/synod.git/client/go/internal/wire"
)

// A Counter is a signed 64-bit number, stored in decimal in a node. It is 0 while the node is missing.
type Counter struct {
	client *Client
	path   string
}

// Counter returns the counter at path, which its first Add creates. It sends no request.
func (c *Client) Counter(path string) *Counter { return &Counter{c, path} }

// Add adds delta atomically, and returns the sum. It fails with [ErrBadArgument] if the node's data
// is not a number, or if the sum overflows. Adding 0 is the same as Get.
func (c *Counter) Add(ctx context.Context, delta int64) (int64, error) {
	if delta == 0 {
		return c.Get(ctx)
	}
	if err := checkPath(c.path); err != nil {
		return 0, opError("add", c.path, err)
	}
	r, err := c.client.do(ctx, &call{op: opAdd, body: recipeBody(c.path, 1).Uint(uint64(delta)), isWrite: true})
	if err != nil {
		return 0, opError("add", c.path, err)
	}
	sum, err := strconv.ParseInt(string(r.result.Bin()), 10, 64)
	if err != nil {
		return 0, opError("add", c.path, &Error{Code: ErrUnknownOutcome, Err: err})
	}
	return sum, nil
}

// Get returns the value. It fails with [ErrBadArgument] if the node's data is not a number.
func (c *Counter) Get(ctx context.Context, options ...ReadOption) (int64, error) {
	o := newReadOptions(options)
	r, err := c.client.read(ctx, opGet, c.path, wire.Array(1).Str(c.path), o)
	if isAny(err, ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, opError("get", c.path, err)
	}
	data := decodeNode(c.path, r.revision, &r.result).Data
	if data == nil {
		return 0, opError("get", c.path, r.result.Err())
	}
	digits := bytes.Trim(data, " \t\r\n")
	value, err := strconv.ParseInt(string(digits), 10, 64)
	if err != nil || digits[0] == '+' {
		return 0, opError("get", c.path, errorf(ErrBadArgument, "the node's data is not a 64-bit decimal number"))
	}
	return value, nil
}

// recipeBody begins the body of an operation that has no flags, data or conditions, but this many further arguments.
func recipeBody(path string, arguments int) wire.Buffer {
	return wire.Array(4 + arguments).Str(path).Uint(0).Nil().Array(0)
}
