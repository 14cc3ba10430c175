# One door for people and for continuous integration. `make setup` installs what is missing, the rest calls Swift and the lab.

SWIFT ?= swift
SOURCES = Package.swift Sources Tests
PREFIX ?= lab
STORAGE ?= $(or $(APUS_STORAGE),iscsi)
RELEASE_BUILD = SWIFT=$(SWIFT) Lab/build.sh --release
DEBUG_BUILD = SWIFT=$(SWIFT) Lab/build.sh $(BUILD_OPTIONS)
# Where SwiftPM builds. .ci/run links .build to its cache, and SwiftPM reuses a build only under the same path.
ifneq ($(filter /%,$(shell readlink .build)),)
export SWIFTPM_BUILD_DIR ?= $(shell readlink .build)
endif
BUILD = $(or $(SWIFTPM_BUILD_DIR),.build)

.PHONY: help setup build build-tests check format lint test test-all test-backups test-hosts storm operation-storm site-storm site-soak simulate demo lab lab-down bench bench-publish package repository docs

help:
	@echo "make setup    install missing Debian packages and create the system user (root)"
	@echo "make build    build all programs in debug mode; DEBUG_INFO=1 adds debug information"
	@echo "make lint     check Swift formatting, the types of the web console and the shell scripts"
	@echo "make format   format the Swift sources"
	@echo "make test     lint, build and run the standard tests, as CI does (root); ONLY=Migration selects tests, SLOWEST=30 lists the slowest"
	@echo "make test-all run make test, plus the tests in Tests/extended.txt and every case of the fault matrices"
	@echo "make test-backups run the backup tests with the restic of Debian 13 and an S3 server; ONLY=Restic selects tests"
	@echo "make test-hosts test the packages of make package on emulated Debian hosts"
	@echo "make storm    inject node, link and array faults while guests write to disk; MINUTES=20 sets the duration, SEED=1 the fault sequence, STORAGE=ceph the storage"
	@echo "make operation-storm run random commands concurrently, with faults, and verify all disks and copies; MINUTES=100, SEED=1, STORAGE=iscsi, ceph or mixed"
	@echo "make site-storm cut the link and kill nodes at two sites, and verify the recovery points; MINUTES=100, SEED=1"
	@echo "make site-soak check that CYCLES=3000 replication cycles leak nothing, with the host's QEMU and that of Debian 13"
	@echo "make simulate simulate the cluster rules under faults: SEED=42 for one seed, SEEDS=1000 for a batch from SEED, STEPS=5000, STORM=log, cluster, failover or ceph"
	@echo "make demo     boot a VM from the SAN, migrate it and fail it over; STORAGE=ceph uses Ceph, KEEP=1 keeps the lab running, BIN=directory uses prebuilt programs"
	@echo "make lab      start a lab of NODES=2 nodes, STORAGE=iscsi, ceph, mixed or local, PREFIX=$(PREFIX); \`apus lab down\` removes it"
	@echo "make bench    benchmark against virsh and etcd, or continue an interrupted run; ONLY=name and SKIP=name select benchmarks, RUNS=5 sets the repetitions"
	@echo "make bench-publish write the newest run, or RESULTS=file, to Docs/performance.md and README.md"
	@echo "make package  build packages for this Debian release in build-packages/; DEBIAN=trixie selects another release, BIN=directory uses prebuilt programs"
	@echo "make repository add those packages to a signed apt repository in build-repository/; SIGNING_KEY=id uses your own GnuPG key"
	@echo "make docs     generate Docs/commands.md from the help of apus"

setup:
	@Lab/setup.sh

build: setup
	$(DEBUG_BUILD)

build-tests: setup
	$(DEBUG_BUILD) --build-tests

check: test

format:
	$(SWIFT) format --in-place --parallel --recursive $(SOURCES)

docs: build
	Packaging/command-reference $(BUILD)/debug/apus >Docs/commands.md

lint:
	@Lab/setup.sh browser
	SWIFT=$(SWIFT) Lab/lint.sh

test: $(if $(ONLY),,lint) build-tests
	@Lab/setup.sh browser
	node --test Web/tests/
	python3 -m unittest discover --buffer --start-directory Bench
	@Packaging/command-reference $(BUILD)/debug/apus | diff Docs/commands.md - || { echo "Docs/commands.md is out of date. Run: make docs"; exit 1; }
	SWIFT=$(SWIFT) SLOWEST=$(SLOWEST) Lab/test.sh $(ONLY)

test-all:
	@Lab/setup.sh files
	@Lab/setup.sh s3
	@ALL=1 $(MAKE) test

BACKUP_TESTS = Restic $(addprefix BackupLabTests.,BackupMonthTests BackupTaskTests DisasterRecoveryTests \
  ChangeTests/plans ChangeTests/runsAtOnce ChangeTests/runGoesOn ChangeTests/discardDuringBackup)
test-backups: build-tests
	@Lab/setup.sh files
	@Lab/setup.sh s3
	SWIFT=$(SWIFT) ALL=1 Lab/with-restic.sh trixie Lab/test.sh $(or $(ONLY),$(BACKUP_TESTS))

test-hosts: setup
	Lab/repository.sh
	Lab/hosts/single.sh
	Lab/hosts/test.sh
	Lab/hosts/networks.sh
	Lab/hosts/uplinks.sh
	Lab/hosts/isolation.sh
	Lab/hosts/initiator.sh
	Lab/hosts/paths.sh
	Lab/hosts/volumes.sh
	Lab/hosts/kvm.sh
	Lab/hosts/sites.sh

storm: build-tests
	APUS_SEED=$(or $(SEED),1) APUS_MINUTES=$(or $(MINUTES),20) APUS_STORAGE=$(STORAGE) \
	  $(BUILD)/debug/apusPackageTests.xctest --testing-library swift-testing --filter FailureStormTests

operation-storm: build-tests
	APUS_SEED=$(or $(SEED),1) APUS_MINUTES=$(or $(MINUTES),100) APUS_STORAGE=$(STORAGE) APUS_ONLY=$(ONLY) APUS_SKIP=$(SKIP) \
	  $(BUILD)/debug/apusPackageTests.xctest --testing-library swift-testing --filter StormLabTests.OperationStormTests

site-storm: build-tests
	APUS_SEED=$(or $(SEED),1) APUS_MINUTES=$(or $(MINUTES),100) $(BUILD)/debug/apusPackageTests.xctest --testing-library swift-testing --filter StormLabTests.SiteStormTests

site-soak: build-tests
	APUS_CYCLES=$(or $(CYCLES),3000) $(BUILD)/debug/apusPackageTests.xctest --testing-library swift-testing --filter StormLabTests.SiteSoakTests

simulate:
	$(RELEASE_BUILD) --product apus-simulate
	$(BUILD)/release/apus-simulate --storm $(or $(STORM),all) --seed $(or $(SEED),0) --seeds $(or $(SEEDS),$(if $(SEED),1,200)) --steps $(or $(STEPS),5000)

demo: setup
ifndef BIN
	@[ -x $(BUILD)/debug/apusd ] || echo "The first build takes about 15 minutes on two slow cores, or a few minutes on a fast host. Later builds take seconds."
	@$(DEBUG_BUILD) --target PackagedPrograms
endif
	KEEP=$(KEEP) STORAGE=$(STORAGE) BIN=$(or $(BIN),$(BUILD)/debug) Lab/demo.sh

lab: build
	$(BUILD)/debug/apus lab up --prefix $(PREFIX) --storage $(STORAGE) $(if $(NODES),--nodes $(NODES))

lab-down:
	$(BUILD)/debug/apus lab down --prefix $(PREFIX)

bench:
	@Lab/setup.sh bench
	$(RELEASE_BUILD)
	Bench/run.py $(BUILD)/release/apus-bench --commit $(shell git rev-parse HEAD) --only $(ONLY) --skip $(SKIP) $(if $(RUNS),--runs $(RUNS))

bench-publish:
	Bench/publish.py $(RESULTS)

# What was built against the libraries of one release of Debian is for that one.
# Where there is no gold, as in Debian 13, Swift takes GNU's ld, whose programs can write to their tables of functions (no RELRO).
LINKER = $(if $(shell command -v ld.gold),,-Xswiftc -use-ld=lld)
BUILD_FOLDER ?= $(BUILD)
PACKAGES ?= build-packages
package:
ifdef DEBIAN
	@Packaging/in-release $(DEBIAN) make package BUILD_FOLDER=.build-$(DEBIAN) PACKAGES=$(PACKAGES)/$(DEBIAN) $(if $(BIN),BIN=$(BIN))
else
	@Lab/setup.sh package
ifndef BIN
	@mkdir -p $(PACKAGES); options=$$(Packaging/language-data $(PACKAGES)/language-data.o) || exit 1; \
	SWIFTPM_BUILD_DIR=$(abspath $(BUILD_FOLDER)) $(RELEASE_BUILD) $(LINKER) $$options --target PackagedPrograms
endif
	@Packaging/build.sh $(or $(BIN),$(BUILD_FOLDER)/release) $(PACKAGES)
endif

REPOSITORY ?= build-repository
repository:
	@Lab/setup.sh package
	@[ -n "$$(find $(PACKAGES) -name 'apus*.deb' 2>/dev/null)" ] || $(MAKE) package
	@Packaging/repository.sh $(PACKAGES) $(REPOSITORY)
