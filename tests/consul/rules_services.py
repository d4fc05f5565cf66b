"""The tolerated differences of the agent, the catalog and health checks."""
