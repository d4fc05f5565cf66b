/** Spring Boot auto-configuration for Synod: a client, service registration and discovery, health, and ShedLock. */
package synod.spring;
