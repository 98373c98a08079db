namespace DEngine.Server.CommandLine.Cluster;

/// <summary>The leader in a response. This record and those below hold what the commands read from the HTTP API's other responses.</summary>
internal sealed record LeaderResponseBody(uint Id, string? Address);

internal sealed record MemberResponseBody(
    uint Id, string Address, string Role, string Status, long? MatchIndex, long? Lag, long? DigestIndex, string? Digest, bool Voter, string? Problem,
    long? LastHeardMs, long? RoundTripUs, string? CatchUpStage = null, string? Preference = null, long? PreferenceDelayMs = null);

internal sealed record ClusterResponseBody(
    uint NodeId, string Role, ulong Term, LeaderResponseBody? Leader, long CommitIndex, long AppliedIndex, long LastIndex, long DurableIndex,
    long FirstIndex, long SnapshotIndex, string? Recovering, string? Digest, long ConfirmedDigestIndex, long DoubtIndex, string FeatureLevel, string? Standing,
    uint MembersSeenBy, IReadOnlyList<MemberResponseBody> Members, long? BackupAgeSeconds = null, long BackupRevision = 0, string? BackupProblem = null,
    string? BackupLeftBehind = null, IReadOnlyList<AlertResponseBody>? CriticalAlerts = null,
    IReadOnlyList<FailedMigrationResponseBody>? FailedMigrations = null);

internal sealed record FailedMigrationResponseBody(string Name, int Version, int SchemaVersion);

internal sealed record AlertResponseBody(string Name, string Message);

internal sealed record TransferResponseBody(LeaderResponseBody? Leader);

internal sealed record AcceptLossResponseBody(string Message);

/// <param name="FeatureLevel">The cluster's feature level.</param>
/// <param name="HeldBackBy">The members that hold back the upgrade.</param>
internal sealed record UpgradeResponseBody(string FeatureLevel, IReadOnlyList<uint>? HeldBackBy = null);

internal sealed record ErrorResponseBody(string Error, string Message, LeaderResponseBody? Leader, long? CompactRevision = null, bool? HasProgressed = null);
