"""spring_project.py PAGE BOOT_VERSION [gateway|recipes]: prints the POM of an application that follows the page."""
import re
import sys
from pathlib import Path

page, boot = Path(sys.argv[1]).read_text(), sys.argv[2]
cloud, shedlock = re.search(rf"^\| {re.escape(boot)} \| (\S+) \| (\S+) \|", page, re.M).groups()
starter, cloud_import, shedlock_spring, *recipes = re.findall(r"^```xml\n(.*?)^```", page, re.M | re.S)


def with_version(dependency: str, version: str) -> str:
    return re.sub(r"(?<=<version>)[^<]*", version, dependency)


def managed(group: str, artifact: str) -> str:
    return f"<dependency><groupId>{group}</groupId><artifactId>{artifact}</artifactId></dependency>"


needs_import = f"LoadBalancer for Spring Boot {boot.rpartition('.')[0]}." not in page
if sys.argv[3:] == ["gateway"]:
    needs_import = True
    flavour = "-server-webflux" if cloud >= "2025" else ""
    others = managed("org.springframework.cloud", f"spring-cloud-starter-gateway{flavour}")
elif sys.argv[3:] == ["recipes"]:
    others = "".join(recipes) + managed("org.springframework", "spring-web")
    others += managed("org.springframework.boot", "spring-boot-starter-test")
    others += managed("org.junit.platform", "junit-platform-console")
    others += managed("io.grpc", "grpc-services").replace("</artifactId>", "</artifactId><version>1.63.0</version>")
else:
    others = (managed("org.springframework.boot", "spring-boot-starter-web")
              + managed("org.springframework", "spring-webflux") + with_version(shedlock_spring, shedlock))
print(f"""<project><modelVersion>4.0.0</modelVersion>
<parent><groupId>org.springframework.boot</groupId><artifactId>spring-boot-starter-parent</artifactId>
<version>{boot}</version><relativePath/></parent>
<groupId>outside</groupId><artifactId>shop</artifactId><version>1</version>
<dependencyManagement><dependencies>
{with_version(cloud_import, cloud) if needs_import else ""}
</dependencies></dependencyManagement>
<dependencies>
{managed("org.springframework.boot", "spring-boot-starter-actuator")}
{starter}{others}
</dependencies></project>""")
