import FreshetThreads
import Testing

struct ControlGroupsTests {
    private func groups(_ membership: String, _ files: [String: String]) -> ControlGroups {
        ControlGroups { path in
            path == "/proc/self/cgroup"
                ? membership : files[String(path.dropFirst("/sys/fs/cgroup/".count))] ?? ""
        }
    }

    @Test func `the least limit of the groups above the process counts`() {
        let unified = groups(
            "0::/system.slice/freshet.service\n",
            [
                "system.slice/memory.max": "5000\n", "system.slice/freshet.service/memory.max": "max\n",
                "system.slice/cpu.max": "150000 100000\n",
                "system.slice/freshet.service/cpu.max": "400000 100000\n",
            ])
        #expect(unified.memoryLimit == 5000)
        #expect(unified.processorLimit == 2)
    }

    @Test func `version 1 has a hierarchy for each controller`() {
        let older = groups(
            "6:cpuset:/c\n5:cpu,cpuacct:/a\n4:memory:/b\n",
            [
                "memory/b/memory.limit_in_bytes": "7000\n",
                "cpu/cpu.cfs_quota_us": "-1\n", "cpu/cpu.cfs_period_us": "100000\n",
                "cpu/a/cpu.cfs_quota_us": "300000\n", "cpu/a/cpu.cfs_period_us": "100000\n",
                "cpu/c/cpu.cfs_quota_us": "1000\n", "cpu/c/cpu.cfs_period_us": "100000\n",
            ])
        #expect(older.memoryLimit == 7000)
        #expect(older.processorLimit == 3)
    }

    @Test func `a container finds its quota in the top folder`() {
        #expect(groups("0::/\n", ["cpu.max": "50000 100000\n"]).processorLimit == 1)
    }

    @Test(arguments: ["", "max 100000\n", "100000 0\n"])
    func `a group without a quota sets no limit`(text: String) {
        let unlimited = groups("0::/a\n", ["a/cpu.max": text])
        #expect(unlimited.processorLimit == nil)
        #expect(unlimited.memoryLimit == nil)
    }
}
