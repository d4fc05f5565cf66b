/* Generates the records of hosts, their drains, and instances that several hosts could have. */
#include "tests/property/generate.h"

#include <stdio.h>

#define TEXT_SIZE 256

/* The "host" of a record. */
static const char *
draw_writer(struct choice *choice)
{
	return one_in(choice, 4) ? "10.0.0.2"
	                         : "5f0c0000-0000-0000-0000-000000000000 web1 10.0.0.1";
}

static const char *
draw_node(struct choice *choice)
{
	return ONE_TEXT_OF(choice, "web1", "web2", "web1", "web2", "10.0.0.1");
}

static void
write_record(struct driver *driver, uint8_t op, const char *path, const char *text)
{
	driver_send_operation(driver, &(struct operation){.op = op,
	                                                  .flags = op == OP_PUT ? OP_PARENTS : 0,
	                                                  .path = slice_of(path),
	                                                  .data = slice_of(text)});
}

static void
write_node(struct driver *driver)
{
	const char *node = draw_node(driver->choice), *writer = draw_writer(driver->choice);
	char path[TEXT_SIZE], text[TEXT_SIZE];

	snprintf(path, sizeof path, "/services/@nodes/%s", node);
	snprintf(text, sizeof text,
	         "{\"state\":\"%s\",\"consul\":{\"node\":\"%s\",\"format\":2,\"host\":\"%s\"}}",
	         ONE_TEXT_OF(driver->choice, "draining", "passing"), node, writer);
	write_record(driver, OP_PUT, path, text);
}

static void
write_alias(struct driver *driver)
{
	char text[TEXT_SIZE];

	snprintf(text, sizeof text, "{\"address\":\"10.0.0.1\",\"consul\":{\"node\":\"%s\"}}",
	         draw_node(driver->choice));
	write_record(driver, OP_PUT, "/services/@nodes/@10.0.0.1", text);
}

static void
write_instance(struct driver *driver)
{
	struct choice *choice = driver->choice;
	const char *address = ONE_TEXT_OF(choice, "10.0.0.1", "10.0.0.1", "10.0.0.2", "web2");
	const char *node = draw_node(choice), *writer = draw_writer(choice);
	const char *object = one_in(choice, 4) ? "other" : "consul";
	char text[TEXT_SIZE];

	snprintf(text, sizeof text,
	         "{\"address\":\"%s\",\"port\":80,\"%s\":{\"node\":\"%s\",\"format\":2,"
	         "\"host\":\"%s\"}}",
	         address, object, node, writer);
	write_record(driver, ONE_OF(choice, OP_PUT, OP_PUT, OP_SET, OP_REGISTER),
	             "/services/hosted/1", text);
}

/* The processes of a program, and an operator who drains it. */
static void
write_program(struct driver *driver)
{
	struct choice *choice = driver->choice;
	bool is_operator = one_in(choice, 3);
	char text[TEXT_SIZE];

	snprintf(text, sizeof text, "{\"address\":\"10.0.0.1\",\"port\":%s%s}",
	         ONE_TEXT_OF(choice, "80", "80", "81"),
	         ONE_TEXT_OF(choice, "", ",\"state\":\"draining\"",
	                     ",\"state\":\"draining\",\"undrained_state\":\"passing\""));
	driver_send_operation(
		driver,
		&(struct operation){.op = is_operator ? OP_SET : OP_PUT,
	                            .flags = is_operator ? 0 : OP_PARENTS,
	                            .path = slice_of("/services/hosted/program"),
	                            .data = slice_of(text),
	                            .kind = is_operator ? NODE_PERSISTENT : NODE_EPHEMERAL});
}

void
act_host(struct driver *driver)
{
	if (one_in(driver->choice, 2))
		write_node(driver);
	if (one_in(driver->choice, 4))
		write_alias(driver);
	write_instance(driver);
	if (one_in(driver->choice, 2))
		write_program(driver);
}
