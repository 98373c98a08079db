using System.Globalization;
using System.Net;
using DEngine.Archive;
using DEngine.Configuration.Schema;
using DEngine.Engine;

namespace DEngine.Configuration.Loading;

/// <summary>
/// Checks the constraints between fields, and reports the settings that this version rejects or only warns about. A check is skipped if its fields are
/// unusable, because their own errors have already been reported.
/// </summary>
internal sealed class ConfigurationChecks(DEngineOptions options, ConfigurationDiagnostics ledger, ReadingPurpose purpose)
{
    /// <summary>The maximum percentage by which each clock may run fast or slow while a lease remains safe.</summary>
    public const int DriftPercentMax = 5;

    /// <summary>Descriptions of the rules, for the reference page.</summary>
    public static IReadOnlyList<string> Rules { get; } =
    [
        $"`{FieldPaths.ElectionTimeoutMin}` must be less than `{FieldPaths.ElectionTimeoutMax}`.",
        $"`{FieldPaths.Heartbeat}` must be less than half of `{FieldPaths.ElectionTimeoutMin}`, so that one lost heartbeat does not start an election.",
        $"`{FieldPaths.LeaseDuration}` × 1.05 / 0.95 must be less than `{FieldPaths.ElectionTimeoutMin}`, "
            + $"so that no other leader is elected while a lease is valid, even if clocks drift by {DriftPercentMax}% in opposite directions.",
        $"Unless `{FieldPaths.ListenAddress}` is a loopback address, the node needs `{FieldPaths.Secret}`, `{FieldPaths.EnableTls}` or "
            + $"`{FieldPaths.Insecure}`. [A cluster on one machine](../operating/security.md#where-a-node-listens) needs none of them.",
    ];

    public void Run()
    {
        if (options is { Temporary: true, IsIsolated: false })
        {
            ledger.ReportAcross(FieldPaths.Temporary, "true", "false, unless an application registers the node with AddDEngine. "
                + "To run a node that keeps no data, use 'dengine dev' or EmbeddedTestCluster");
            return;
        }

        if (options.IsIsolated)
            ledger.Notice($"{FieldPaths.Temporary}: this node is for tests. It starts empty, and deletes {options.Cluster.DbRootDir} when it stops");
        CheckTimes();
        CheckMembers();
        CheckOwnAddress();
        CheckPortZero();
        CheckPorts();
        CheckMemory();
        NodeEncryption.Check(options.Backup, ledger, purpose);
        if (purpose == ReadingPurpose.Offline) return;
        CheckExposure();
        CheckArchive();
        CheckDirectory(FieldPaths.DbRootDir, DirectoryToWrite());
        if (purpose != ReadingPurpose.Embedded)
            CheckDirectory(FieldPaths.LogDir, options.Cluster.LogDir);
        if (TlsChecks.Run(options, ledger) is { } certificates && purpose == ReadingPurpose.Check)
            TlsChecks.CheckMembership(certificates, options.Cluster, ledger);
        NoticeMemoryLog();
        NoticeFieldsWithoutEffect();
    }

    /// <summary>
    /// Applies the <see cref="ListenPolicy"/> to an IP address. A host name is checked later, because reading a configuration must not wait for DNS.
    /// </summary>
    private void CheckExposure()
    {
        string[] fields = [FieldPaths.ListenAddress, FieldPaths.InitialCluster, FieldPaths.Secret, FieldPaths.Insecure, FieldPaths.EnableTls];
        if (!ledger.AreUsable(fields) || AddressType.HostOf(options.Cluster.ListenAddress) is not { } host || new NodeAddress(host, 1).IsLoopback) return;
        ListenPolicy policy = new(options);
        if (options.Cluster.Insecure && !(options.RequiresTls && (options.Tls.EnableMtls || options.Cluster.Secret is not null)))
        {
            ledger.Notice($"{FieldPaths.Insecure}: anyone who can reach {options.Cluster.ListenAddress} can "
                + (options.RequiresTls ? "read and write all data, unless authentication is enabled" : "read and write all data, and join the cluster"));
        }

        if (policy.AllowsNetwork || !IPAddress.TryParse(host, out IPAddress? address)) return;
        if (policy.Restrict([address]) is null)
        {
            ledger.ReportAcross(FieldPaths.ListenAddress, policy.Error.Found, policy.Error.Allowed);
            return;
        }

        ledger.Notice($"{FieldPaths.ListenAddress}: this node listens only on loopback instead of {options.Cluster.ListenAddress}, because all members are on "
            + $"this machine. To serve other machines, set {FieldPaths.Secret} (docs/operating/security.md)");
    }

    private void CheckArchive()
    {
        if (!ledger.AreUsable(FieldPaths.BackupTo) || options.Backup.To is not { } location) return;
        if (ArchiveLocation.FindFault(location) is { } fault) ledger.ReportAcross(FieldPaths.BackupTo, fault, ArchiveLocation.Allowed);

        // A network share that hangs must not block startup, so only 'dengine check' accesses the directory.
        if (purpose == ReadingPurpose.Check && ArchiveLocation.DirectoryOf(location) is { } directory && !Directory.Exists(directory))
            ledger.Notice($"{FieldPaths.BackupTo}: the directory {directory} does not exist. Nothing is archived until you create or mount it");
    }

    private void CheckMemory()
    {
        const long least = 16 << 20;
        if (ledger.AreUsable(FieldPaths.MemoryMaxBytes) && options.Memory.MaxBytes is > 0 and < least)
            ledger.ReportAcross(FieldPaths.MemoryMaxBytes, $"{options.Memory.MaxBytes}", $"0, or at least {least} (the value is in bytes)");
    }

    private void CheckTimes()
    {
        int electionMin = options.Election.ElectionTimeoutMinMs;
        int electionMax = options.Election.ElectionTimeoutMaxMs;
        int heartbeat = options.Replication.HeartbeatIntervalMs;
        int lease = options.ReadConsistency.LeaseDurationMs;

        if (ledger.AreUsable(FieldPaths.ElectionTimeoutMin, FieldPaths.ElectionTimeoutMax) && electionMin >= electionMax)
        {
            ledger.ReportAcross(FieldPaths.ElectionTimeoutMin, $"{electionMin}",
                $"less than {FieldPaths.ElectionTimeoutMax} ({electionMax} ms)", FieldPaths.ElectionTimeoutMax);
        }

        if (ledger.AreUsable(FieldPaths.Heartbeat, FieldPaths.ElectionTimeoutMin) && heartbeat * 2L >= electionMin)
        {
            ledger.ReportAcross(FieldPaths.Heartbeat, $"{heartbeat}",
                $"less than half of {FieldPaths.ElectionTimeoutMin} ({electionMin} ms): {AtMost((electionMin - 1) / 2)}", FieldPaths.ElectionTimeoutMin);
        }

        // In whole numbers: lease * 105 < electionMin * 95. With 1000 ms, 904 ms is the longest lease (94920 < 95000; 905 gives 95025).
        const long fast = 100 + DriftPercentMax, slow = 100 - DriftPercentMax;
        if (ledger.AreUsable(FieldPaths.LeaseDuration, FieldPaths.ElectionTimeoutMin) && lease * fast >= electionMin * slow)
        {
            long longest = ((electionMin * slow) - 1) / fast;
            ledger.ReportAcross(FieldPaths.LeaseDuration, $"{lease}",
                $"less than {FieldPaths.ElectionTimeoutMin} ({electionMin} ms), allowing for {DriftPercentMax}% clock drift on each node: {AtMost(longest)}",
                FieldPaths.ElectionTimeoutMin);
        }
    }

    private static string AtMost(long milliseconds) =>
        milliseconds < 1 ? "no value is small enough" : string.Create(CultureInfo.InvariantCulture, $"at most {milliseconds} ms");

    private void CheckMembers()
    {
        IReadOnlyList<ClusterMember> members = options.Cluster.InitialCluster;
        Dictionary<uint, int> byId = [];
        Dictionary<NodeAddress, int> byAddress = [];
        for (int i = 0; i < members.Count; i++)
        {
            ClusterMember member = members[i];
            string path = $"{FieldPaths.InitialCluster}[{i}]";
            if (member.Id != 0 && !byId.TryAdd(member.Id, i))
            {
                string holder = $"{FieldPaths.InitialCluster}[{byId[member.Id]}]";
                ledger.ReportAcross($"{path}.id", $"{member.Id}", $"a unique ID; {holder} already has this ID", FieldPaths.InitialCluster);
            }
            if (NodeAddress.TryParse(member.Address, out NodeAddress address) && !byAddress.TryAdd(address, i))
            {
                string holder = $"{FieldPaths.InitialCluster}[{byAddress[address]}]";
                ledger.ReportAcross($"{path}.address", $"\"{member.Address}\"", $"a unique address; {holder} already has this address",
                    FieldPaths.InitialCluster);
            }
            if (member.Role == MemberRole.Voter && member.Status != MemberStatus.Active && !ledger.IsBroken(path))
                ledger.Notice($"{path}.status: only a learner can be promotable or read-only; member {member.Id} is a voter, so it is treated as active");
        }

        if (members.Count == 0 || ledger.IsBroken(FieldPaths.InitialCluster))
            return;

        uint own = options.Cluster.NodeId;
        if (own != 0 && !ledger.IsBroken(FieldPaths.NodeId) && !byId.ContainsKey(own))
        {
            string ids = string.Join(", ", byId.Keys.Order());
            ledger.ReportAcross(FieldPaths.NodeId, $"{own}", $"one of the IDs in {FieldPaths.InitialCluster}: {ids}", FieldPaths.InitialCluster);
        }
        if (members.All(m => m.Role == MemberRole.Learner))
            ledger.ReportAcross(FieldPaths.InitialCluster, "learners only", "at least one voter (role \"voter\")");
        if (2 * members.Count(m => m is { Role: MemberRole.Voter, Witness: true }) > members.Count(m => m.Role == MemberRole.Voter))
            ledger.ReportAcross(FieldPaths.InitialCluster, "witnesses as a majority of the voters",
                "more voters with data, such as two servers and one witness");
        if (members.Any(m => m is { Role: MemberRole.Learner, Status: MemberStatus.ReadOnly, Witness: true }))
            ledger.ReportAcross(FieldPaths.InitialCluster, "a read-only witness", "status \"promotable\" or \"active\"; a witness has no data to read");
    }

    private void CheckOwnAddress()
    {
        if (!NodeAddress.TryParse(options.Cluster.ListenAddress, out NodeAddress listening))
            return;

        ClusterMember? self = options.Cluster.InitialCluster.FirstOrDefault(m => m.Id == options.Cluster.NodeId);
        if (self is not null && NodeAddress.TryParse(self.Address, out NodeAddress announced) && announced.Port != listening.Port)
        {
            ledger.Notice($"{FieldPaths.ListenAddress}: this node listens on port {listening.Port}, "
                + $"but {FieldPaths.InitialCluster} tells other nodes to connect to {announced}; this works only if that address is forwarded to this port");
        }
    }

    /// <summary>Checks that port 0 is used only in a single-node cluster, because only the node itself learns which port the system chose.</summary>
    private void CheckPortZero()
    {
        IReadOnlyList<ClusterMember> members = options.Cluster.InitialCluster;
        bool listensOnZero = AddressType.HasPortZero(options.Cluster.ListenAddress);
        const string Shared = "a port from 1 to 65535, because other members cannot connect to port 0 (for multi-node tests, use EmbeddedTestCluster)";
        if (listensOnZero && members.Count > 1)
            ledger.ReportAcross(FieldPaths.ListenAddress, $"\"{options.Cluster.ListenAddress}\"", Shared);

        for (int i = 0; i < members.Count; i++)
        {
            if (!AddressType.HasPortZero(members[i].Address) || (listensOnZero && members.Count == 1))
                continue;

            string allowed = members.Count > 1 ? Shared : $"port 0 only if {FieldPaths.ListenAddress} also uses port 0";
            ledger.ReportAcross($"{FieldPaths.InitialCluster}[{i}].address", $"\"{members[i].Address}\"", allowed, FieldPaths.InitialCluster);
        }
    }

    private void CheckPorts()
    {
        int metrics = options.Monitoring.PrometheusPort;
        bool isTaken = options.Monitoring.PrometheusEnabled
            && NodeAddress.TryParse(options.Cluster.ListenAddress, out NodeAddress listening)
            && listening.Port == metrics;
        if (isTaken && ledger.AreUsable(FieldPaths.PrometheusPort, FieldPaths.ListenAddress))
            ledger.ReportAcross(FieldPaths.PrometheusPort, $"{metrics}", $"a port that {FieldPaths.ListenAddress} does not use", FieldPaths.ListenAddress);
    }

    /// <summary>
    /// Returns the directory that must be writable. If the node's own directory already exists, the node writes nothing else in the root directory, so the root
    /// may be read-only.
    /// </summary>
    private string DirectoryToWrite() =>
        $"{options.Cluster.DbRootDir}{Path.DirectorySeparatorChar}{options.Cluster.NodeId}" is var own && Directory.Exists(own)
        && DirectoryProbe.PredictFault(options.Cluster.DbRootDir) is not null ? own : options.Cluster.DbRootDir;

    private void CheckDirectory(string path, string directory)
    {
        if (ledger.AreUsable(path)
            && (purpose == ReadingPurpose.Check ? DirectoryProbe.PredictFault(directory) : DirectoryProbe.FindFault(directory)) is { } fault)
            ledger.ReportAcross(path, $"\"{directory}\", {fault}", "a directory that this process can create and write to");
    }

    private void NoticeMemoryLog()
    {
        if (options.Storage.Log == LogStorageKind.Memory)
            ledger.Notice($"{FieldPaths.StorageLog}: the in-memory log loses all votes and entries when the process exits; use it only for tests");
    }

    private void NoticeFieldsWithoutEffect()
    {
        foreach (ConfigurationField<DEngineOptions> field in ConfigurationSchema.Fields)
        {
            if (field.WithoutEffect is not { } reason || !ledger.IsGiven(field.Path)) continue;
            ledger.Notice($"{field.Path}: has no effect in this version: {reason}");
        }

        PersistenceOptions persistence = options.Persistence;
        if (persistence.Strategy == PersistenceStrategy.MemFirst && options.Storage.Log == LogStorageKind.Memory)
            ledger.Notice($"{FieldPaths.Strategy}: has no effect with {FieldPaths.StorageLog} = \"memory\", which never writes the log to disk");
        if (persistence.Strategy == PersistenceStrategy.MemFirst && options.Storage.Log == LogStorageKind.Faster)
            ledger.ReportAcross(FieldPaths.Strategy, "\"MemFirst\"",
                $"\"DiskFirst\" with {FieldPaths.StorageLog} = \"faster\", because FASTER loses unflushed entries when the process exits",
                FieldPaths.StorageLog);
        if (persistence.Strategy == PersistenceStrategy.DiskFirst && persistence.FlushPolicy.Batch is not null)
            ledger.Notice($"{FieldPaths.FlushPolicy}: has no effect with DiskFirst, which flushes every write to disk before acknowledging it");
    }
}
