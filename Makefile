# One door for people and for continuous integration. `make setup` installs what is missing, the rest calls Swift and the lab.

SWIFT ?= swift
SOURCES = Package.swift Sources Tests
PREFIX ?= lab
STORAGE ?= $(or $(APUS_STORAGE),iscsi)
RELEASE_BUILD = SWIFT=$(SWIFT) Lab/build.sh --release
DEBUG_BUILD = SWIFT=$(SWIFT) Lab/build.sh
TEST = SWIFT=$(SWIFT) Lab/test.sh
# Debug programs are always in .build/debug. SWIFTPM_BUILD_DIR moves the release build.
BUILD = $(or $(SWIFTPM_BUILD_DIR),.build)

.PHONY: help setup build build-tests clean check format lint test test-changed test-backups qualify qualify-report soak compare-programs storm operation-storm site-storm site-soak simulate demo lab lab-down bench bench-compare bench-publish package installer repository docs

help:
	@echo "make setup    install missing Debian packages and create the system user (root)"
	@echo "make build    build all programs in debug mode; DEBUG_INFO=1 adds debug information"
	@echo "make lint     check Swift formatting, the types of the web console and the shell scripts"
	@echo "make format   format the Swift sources"
	@echo "make clean    delete the build cache, which all checkouts share"
	@echo "make test     build, lint and run the standard tests, as CI does (root); ONLY=Migration selects tests, ALL=1 adds the slow tests and all cases, SLOWEST=30 lists the slowest, RECORD=1 updates Tests/costs.txt"
	@echo "make test-changed run only the steps of make test whose inputs have changed since they passed on this host"
	@echo "make test-backups run the backup tests with the restic of Debian 13 and an S3 server; ONLY=Restic selects tests"
	@echo "make qualify  continue the release checks of COMMIT=HEAD for at most MINUTES=240; RELEASES=directory has the data of earlier releases, ONLY=name selects a stage or repeats steps"
	@echo "make qualify-report list the state and the commit of each release check, and the minutes of each stage; RECORD=1 updates Tests/release-costs.txt"
	@echo "make soak     run the other tests of COMMIT=HEAD for MINUTES=60, starting with those that have not run for longest; ONLY=name selects steps"
	@echo "make compare-programs measure what release programs save in the labs; ONLY=name selects tests, BIN=directory uses prebuilt programs"
	@echo "make storm    inject node, link and array faults while guests write to disk; MINUTES=20 sets the duration, SEED=1 the fault sequence, STORAGE=ceph the storage"
	@echo "make operation-storm run random commands concurrently, with faults, and verify all disks and copies; MINUTES=100, SEED=1, STORAGE=iscsi, ceph, mixed or nfs"
	@echo "make site-storm cut the link and kill nodes at two sites, and verify the recovery points; MINUTES=100, SEED=1"
	@echo "make site-soak check that CYCLES=3000 replication cycles leak nothing, with the host's QEMU and that of Debian 13"
	@echo "make simulate simulate the cluster rules under faults: SEED=42 for one seed, SEEDS=1000 for a batch from SEED, STEPS=5000, STORM=log, cluster, failover, ceph, watchdog or checkpoint"
	@echo "make demo     boot a VM from the SAN, migrate it and fail it over; STORAGE=ceph uses Ceph, KEEP=1 keeps the lab running, BIN=directory uses prebuilt programs"
	@echo "make lab      start a lab of NODES=2 nodes, STORAGE=iscsi, ceph, mixed, nfs or local, PREFIX=$(PREFIX); \`apus lab down\` removes it"
	@echo "make bench    run the default benchmarks (about an hour), or continue an interrupted run; ONLY=name and SKIP=name select benchmarks, RUNS=12 sets the number of pairs"
	@echo "make bench-compare measure the checkout against the commit BASE, in pairs; ONLY=name selects benchmarks, RUNS=12 sets the number of pairs"
	@echo "make bench-publish write the newest run, or RESULTS=file, to Docs/performance.md and README.md"
	@echo "make package  build packages for this Debian release in build-packages/; DEBIAN=trixie selects another release, BIN=directory uses prebuilt programs"
	@echo "make installer build a bootable installer image from those packages in build-installer/; ANSWERS=file makes it unattended"
	@echo "make repository add those packages to a signed apt repository in build-repository/; SIGNING_KEY=id uses your own GnuPG key"
	@echo "make docs     generate Docs/commands.md from the help of apus, and the API field descriptions from doc comments"

setup:
	@Lab/setup.sh

build: setup
	$(DEBUG_BUILD)

build-tests: setup
	$(DEBUG_BUILD) --build-tests

clean:
	$(DEBUG_BUILD) --clean

check: test

format:
	$(SWIFT) format --in-place --parallel --recursive $(SOURCES)

docs: build
	Lab/api-descriptions.py
	Packaging/command-reference .build/debug/apus >Docs/commands.md

lint:
	@Lab/setup.sh browser
	SWIFT=$(SWIFT) Lab/lint.sh

SETUP_ALL = Lab/setup.sh browser && Lab/setup.sh files && Lab/setup.sh s3 && Lab/setup.sh directory
TEST_SETUP = $(if $(ALL),$(SETUP_ALL),Lab/setup.sh browser)
test:
	@$(TEST_SETUP)
	@$(TEST) $(if $(RECORD),--record) $(ONLY)

test-changed:
	@$(TEST_SETUP)
	@$(TEST) --changed $(ONLY)

BACKUP_TESTS = Restic $(addprefix BackupLabTests.,BackupMonthTests BackupTaskTests DisasterRecoveryTests \
  ChangeTests/plans ChangeTests/runsAtOnce ChangeTests/runGoesOn ChangeTests/discardDuringBackup)
test-backups:
	@Lab/setup.sh files
	@Lab/setup.sh s3
	SWIFT=$(SWIFT) ALL=1 Lab/with-restic.sh trixie Lab/test.sh $(or $(ONLY),$(BACKUP_TESTS))

qualify:
	@$(SETUP_ALL)
	@$(if $(RELEASES),APUS_RELEASES=$(abspath $(RELEASES))) $(TEST) --qualify $(or $(COMMIT),HEAD) --minutes $(or $(MINUTES),240) $(ONLY)

qualify-report:
	@Lab/setup.sh browser
	@$(TEST) --report $(if $(RECORD),--record)

soak:
	@$(SETUP_ALL)
	@$(TEST) --soak $(or $(COMMIT),HEAD) --minutes $(or $(MINUTES),60) $(ONLY)

COMPARED_TESTS = VMLabTests.EverydayTests FailoverLabTests.FailoverTests BackupLabTests.DisasterRecoveryTests SiteLabTests.SiteManualTests
compare-programs:
	@$(TEST_SETUP)
	$(if $(BIN),,$(RELEASE_BUILD) --target PackagedPrograms)
	@$(TEST) --compare $(or $(BIN),$(BUILD)/release) $(or $(ONLY),$(COMPARED_TESTS))

STORM_TEST = $(DEBUG_BUILD) StormLabTests && APUS_SEED=$(or $(SEED),1) APUS_STORAGE=$(STORAGE)
storm: setup
	$(STORM_TEST) APUS_MINUTES=$(or $(MINUTES),20) Lab/storm.sh FailureStormTests

operation-storm: setup
	$(STORM_TEST) APUS_MINUTES=$(or $(MINUTES),100) APUS_ONLY=$(ONLY) APUS_SKIP=$(SKIP) APUS_DEBIAN=$(DEBIAN) Lab/storm.sh OperationStormTests

site-storm: setup
	$(STORM_TEST) APUS_MINUTES=$(or $(MINUTES),100) Lab/storm.sh SiteStormTests

site-soak: setup
	$(STORM_TEST) APUS_CYCLES=$(or $(CYCLES),3000) Lab/storm.sh SiteSoakTests

simulate:
	$(RELEASE_BUILD) --product apus-simulate
	$(BUILD)/release/apus-simulate --storm $(or $(STORM),all) --seed $(or $(SEED),0) --seeds $(or $(SEEDS),$(if $(SEED),1,200)) --steps $(or $(STEPS),5000)

# The compiler's packages come first. The others are installed during the build, through a pipe so that no dots disturb its output.
DEMO_SETUP = Lab/setup.sh $(if $(filter ceph,$(STORAGE)),ceph-demo,demo)
demo:
ifdef BIN
	@$(DEMO_SETUP)
else
	@Lab/setup.sh compiler
	@bash -o pipefail -c '$(DEMO_SETUP) | cat && Lab/guest/build.sh >/dev/null' & $(DEBUG_BUILD) PackagedPrograms; built=$$?; wait $$! && exit $$built
endif
	KEEP=$(KEEP) STORAGE=$(STORAGE) BIN=$(or $(BIN),.build/debug) Lab/demo.sh

lab: build
	.build/debug/apus lab up --prefix $(PREFIX) --storage $(STORAGE) $(if $(NODES),--nodes $(NODES))

lab-down:
	.build/debug/apus lab down --prefix $(PREFIX)

bench:
	@Lab/setup.sh bench && Lab/setup.sh browser
	$(RELEASE_BUILD)
	Bench/run.py $(BUILD)/release/apus-bench --commit $(shell git rev-parse HEAD) --only $(ONLY) --skip $(SKIP) $(if $(RUNS),--runs $(RUNS))

bench-compare:
	@Lab/setup.sh bench && Lab/setup.sh browser
	$(RELEASE_BUILD)
	SWIFT=$(SWIFT) Bench/compare.sh "$(BASE)" $(addprefix --only ,$(ONLY)) $(if $(RUNS),--runs $(RUNS))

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

INSTALLER ?= build-installer/apus-installer.iso
HOST_PACKAGES = $(PACKAGES)$(if $(DEBIAN),/$(DEBIAN))
installer:
	@Lab/setup.sh installer
	@[ -n "$(wildcard $(HOST_PACKAGES)/apus-node_*.deb)" ] || $(MAKE) package
	@Packaging/installer/build.sh $(HOST_PACKAGES) $(INSTALLER)

REPOSITORY ?= build-repository
repository:
	@Lab/setup.sh package
	@[ -n "$$(find $(PACKAGES) -name 'apus*.deb' 2>/dev/null)" ] || $(MAKE) package
	@Packaging/repository.sh $(PACKAGES) $(REPOSITORY)
