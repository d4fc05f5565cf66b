package synod

import (
	"bytes"
	"encoding/json"
	"math"
	"strconv"
)

const (
	maxRecordBytes = 64 << 10
	maxRecordDepth = 32
)

// A record is the JSON data of an instance's node.
type record struct {
	Instance
	maintenance  string
	sharing      sharing
	undrained    Health    // only written: what the end of an operator's drain restores
	failures     []failure // only written
	isProtected  bool      // a check gets no answer, and mass-expiry protection keeps the instance
	hasHostCheck bool      // the leader has merged its host's health into the state
	isDormant    bool      // deregistered until its check passes again
}

func (r record) encode() []byte {
	var shared *sharing
	if r.sharing != (sharing{}) {
		shared = &r.sharing
	}
	return encodeJSON(struct {
		Address     string            `json:"address"`
		Port        int               `json:"port"`
		State       Health            `json:"state"`
		Weight      int               `json:"weight"`
		Zone        string            `json:"zone,omitempty"`
		Version     string            `json:"version,omitempty"`
		Tags        []string          `json:"tags,omitempty"`
		Metadata    map[string]string `json:"metadata,omitempty"`
		Maintenance string            `json:"maintenance,omitempty"`
		Undrained   Health            `json:"undrained_state,omitempty"`
		Failures    []failure         `json:"failed_checks,omitempty"`
		Sharing     *sharing          `json:"sharing,omitempty"`
	}{r.Address, r.Port, r.Health, r.Weight, r.Zone, r.Version, r.Tags, r.Metadata, r.maintenance, r.undrained, r.failures, shared})
}

func encodeJSON(value any) []byte {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // the types of this package cannot fail
	return text.Bytes()
}

// optional returns v, which must be null or have this kind.
func (d *recordReader) optional(v *jsonValue, kind jsonKind) *jsonValue {
	d.require(v.kind == kind || v.kind == jsonNull)
	return v
}

// smallNumber returns 0 for anything but an integer from 1 to 65535.
func smallNumber(v *jsonValue) int {
	if n, _ := strconv.ParseFloat(v.as(jsonNumber).text, 64); n >= 1 && n <= 65535 && n == math.Trunc(n) {
		return int(n)
	}
	return 0
}

// decodeRecord returns the zero record, which takes no traffic, for a malformed one.
func decodeRecord(id string, data []byte) record {
	if len(data) > maxRecordBytes {
		return record{}
	}
	d := recordReaders.Get().(*recordReader)
	defer recordReaders.Put(d)
	fields := d.parse(data)
	r := record{Instance: d.instance(id, fields)}
	r.maintenance, r.sharing = fields.get("maintenance").as(jsonText).text, decodeSharing(fields.get("sharing"))
	r.readCurator(fields)
	r.readChecks(fields)
	isForeign := fields.get("consul").kind == jsonObject || isOfCurator(fields)
	if d.isBad || !isForeign && !isName(id) || r.validateFields() != nil {
		return record{}
	}
	return r
}

func (d *recordReader) instance(id string, fields *jsonValue) Instance {
	field := func(key string) *jsonValue {
		v := fields.get(key)
		d.require(v.next.find(key) == missingValue)
		return v
	}
	text := func(key string) string { return d.optional(field(key), jsonText).text }
	in := Instance{
		ID: id, Address: text("address"), Port: smallNumber(field("port")), Health: Passing, Weight: defaultWeight,
		Zone: text("zone"), Version: text("version"), Metadata: map[string]string{},
	}
	if state := field("state"); state.kind != jsonNull {
		in.Health = Health(state.as(jsonText).text)
	}
	if weight := field("weight"); weight.kind != jsonNull {
		in.Weight = smallNumber(weight)
	}
	tags := make([]string, 0, 8) // on the stack
	for tag := d.optional(field("tags"), jsonArray).first; tag != nil; tag = tag.next {
		tags = append(tags, tag.as(jsonText).text)
	}
	for tag := fields.get("consul").get("more_tags").as(jsonArray).first; tag != nil; tag = tag.next {
		if isTag(tag.as(jsonText).text) {
			tags = append(tags, tag.text)
		}
	}
	in.Tags = append(in.Tags, tags...)
	for entry := d.optional(field("metadata"), jsonObject).first; entry != nil; entry = entry.next {
		count := len(in.Metadata)
		in.Metadata[entry.key] = entry.text
		d.require(entry.kind == jsonText && len(in.Metadata) > count)
	}
	return in
}

func (r *record) readChecks(fields *jsonValue) {
	for check := fields.get("checks").as(jsonArray).first; check != nil; check = check.next {
		r.hasHostCheck = r.hasHostCheck || check.get("id").text == "_host"
		if check.get("status").text == string(Critical) {
			r.isProtected = r.isProtected || check.get("protected").isTrue()
			r.isDormant = r.isDormant || check.get("dormant").isTrue() && !r.Health.takesTraffic()
		}
	}
}

func isOfCurator(fields *jsonValue) bool {
	return fields.get("serviceType").kind == jsonText && fields.get("registrationTimeUTC").kind == jsonNumber
}

// readCurator reads the fields of Apache Curator's ServiceInstance.
func (r *record) readCurator(fields *jsonValue) {
	if !isOfCurator(fields) {
		return
	}
	payload, sslPort := fields.get("payload"), smallNumber(fields.get("sslPort"))
	spring := payload.get("metadata")
	if fields.get("port").kind == jsonNull {
		r.Port = sslPort
	}
	isDisabled := fields.get("enabled").kind == jsonFalse || spring.get("instance_status").text == "OUT_OF_SERVICE"
	if isDisabled && fields.get("state").kind == jsonNull {
		r.Health = Draining
	}
	if len(r.Metadata) > 0 {
		return
	}
	if sslPort != 0 {
		r.Metadata["ssl_port"] = strconv.Itoa(sslPort)
	}
	entry := &jsonValue{key: "payload", kind: payload.kind, text: payload.text}
	if spring.kind == jsonObject {
		entry = spring.first
	} else if payload.kind == jsonObject {
		entry = payload.first
	}
	for ; entry != nil && len(r.Metadata) < maxList; entry = entry.next {
		if _, exists := r.Metadata[entry.key]; !exists && entry.kind == jsonText && isTag(entry.key) && entry.key != "@class" {
			r.Metadata[entry.key] = entry.text
		}
	}
}
