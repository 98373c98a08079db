namespace DEngine.Simulation.Tests.PropertyTests.Edits;

/// <summary>The situations that the seeds of <see cref="EditAndRunProperty"/> must reach together.</summary>
internal enum EditSituation
{
    ChangedHandlerAfterGracefulStop,
    NewCommandApplied,
    NewMemberStored,
    KillDuringCommand,
    KillDuringGracefulStop,
    KillDuringStartup,
    AdoptionAfterUnrelatedEdit,
    HaltAndRecoveryWithOldCode,
    HaltAfterKillDuringSnapshot,
    SnapshotDuringHalt,
    JoinAfterChangedHandler,
    KillBeforeJoin,
    KillBeforeNewMemberHasData,
    ThirdMemberJoinsAfterRestart,
    RejectionWithTwoMembers,
    RejectionWithBackup,
}
