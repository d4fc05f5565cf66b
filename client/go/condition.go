package synod

import "example.org/synod.git/client/go/internal/wire"

// A Condition must hold for a write, which otherwise fails with [ErrConflict], or selects the branch
// of a [Txn]. In a write, the empty path means the node that is written. Of a missing node, only
// [IfMissing] holds.
type Condition interface {
	WriteOption
	comparison() comparison
}

// A Field is a number in [Stat] that a condition can compare.
type Field int

// The fields of [Compare].
const (
	FieldVersion         Field = 2
	FieldCreated         Field = 3
	FieldModified        Field = 4
	FieldOwner           Field = 5
	FieldChildrenVersion Field = 7
	FieldChildren        Field = 8

	fieldExists Field = 1
	fieldData   Field = 6
	fieldToken  Field = 9
)

// A Relation compares a field with a value.
type Relation int

// The relations of [Compare].
const (
	Equal Relation = 1 + iota
	NotEqual
	Less
	Greater
)

type comparison struct {
	path     string
	field    Field
	relation Relation
	value    wire.Buffer
}

func (c comparison) comparison() comparison     { return c }
func (c comparison) applyWrite(o *writeOptions) { o.conditions = append(o.conditions, c) }

// Compare holds if the node's field has this relation to value.
func Compare(path string, field Field, relation Relation, value uint64) Condition {
	return comparison{path, field, relation, wire.Buffer{}.Uint(value)}
}

// IfExists holds if the node exists.
func IfExists(path string) Condition { return Compare(path, fieldExists, Equal, 1) }

// IfMissing holds if the node does not exist.
func IfMissing(path string) Condition { return Compare(path, fieldExists, Equal, 0) }

// IfUnchanged holds if the node has not been written or deleted since it was read. If [Client.Get]
// did not find it, the condition is that it is missing.
func IfUnchanged(node Node) Condition {
	if node.isMissing {
		return IfMissing(node.Path)
	}
	return Compare(node.Path, FieldModified, Equal, node.Modified)
}

// IfData holds if the node has this data.
func IfData(path string, data []byte) Condition {
	return comparison{path, fieldData, Equal, wire.Buffer{}.Bin(data)}
}

// A Guard is the [Condition] that a grant of a lock, or a [Claim], still lasts. Otherwise the write or the whole
// transaction fails with [ErrFenced]. Any client can use it.
type Guard struct {
	Path  string // of the lock or the item
	Token uint64 // the fencing token
}

func (g Guard) comparison() comparison {
	return Compare(g.Path, fieldToken, Equal, g.Token).comparison()
}
func (g Guard) applyWrite(o *writeOptions) { o.conditions = append(o.conditions, g) }

func appendConditions(body wire.Buffer, conditions []Condition) (wire.Buffer, error) {
	body = body.Array(len(conditions))
	for _, condition := range conditions {
		c := condition.comparison()
		if err := checkPath(orDefault(c.path, "/")); err != nil {
			return nil, err
		}
		body = append(body.Array(4).Uint(uint64(c.field)).Uint(uint64(c.relation)).StrOrNil(c.path), c.value...)
	}
	return body, nil
}
