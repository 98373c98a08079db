namespace DEngine.Server.CommandLine.Cluster;

/// <summary>The leader in a response. This record and those below hold what the commands read from the HTTP API's other responses.</summary>
internal sealed record LeaderAnswer(uint Id, string? Address);

internal sealed record MemberAnswer(
    uint Id, string Address, string Role, string Status, long? MatchIndex, long? Lag, long? DigestIndex, string? Digest, bool Voter, string? Problem,
    long? LastHeardMs, long? RoundTripUs, string? CatchUpStage = null, string? Preference = null, long? PreferenceDelayMs = null);

internal sealed record ClusterAnswer(
    uint NodeId, string Role, ulong Term, LeaderAnswer? Leader, long CommitIndex, long AppliedIndex, long LastIndex, long DurableIndex,
    long FirstIndex, long SnapshotIndex, string? Recovering, string? Digest, long ConfirmedDigestIndex, long DoubtIndex, string FeatureLevel, string? Standing,
    uint MembersSeenBy, IReadOnlyList<MemberAnswer> Members, long? BackupAgeSeconds = null, long BackupRevision = 0, string? BackupProblem = null,
    string? BackupLeftBehind = null, IReadOnlyList<AlertAnswer>? CriticalAlerts = null, IReadOnlyList<FailedMigrationAnswer>? FailedMigrations = null);

internal sealed record FailedMigrationAnswer(string Name, int Version, int SchemaVersion);

internal sealed record AlertAnswer(string Name, string Message);

internal sealed record TransferAnswer(LeaderAnswer? Leader);

internal sealed record AcceptLossAnswer(string Message);

/// <param name="FeatureLevel">The cluster's feature level.</param>
/// <param name="HeldBackBy">
/// The members that hold back the upgrade, or null if the leader runs release 0.5.0 or earlier, which names those members only in its log.
/// </param>
internal sealed record UpgradeAnswer(string FeatureLevel, IReadOnlyList<uint>? HeldBackBy = null);

internal sealed record ErrorAnswer(string Error, string Message, LeaderAnswer? Leader, long? CompactRevision = null);
