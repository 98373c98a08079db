namespace DEngine.Testing;

/// <summary>
/// The conformance cases for a state machine that gets batches, which are several commands in one log entry. Its state may contain indexes, times and IDs,
/// so a batch need not give the same state as single commands. The cases therefore check only that a batch changes more than its first command alone does.
/// </summary>
internal static class BatchCases
{
    public const string Name = "Every command of a batch is applied";

    private const int Commands = 100;

    public static void AppliesEveryCommand(StateMachineFixture fixture)
    {
        if (!fixture.UsesBatches) return;
        using MachineUnderTest single = new(fixture), batched = new(fixture);
        List<byte[]> afterFirst = single.Run(1).Snapshot();
        MustApplyMoreThanFirst(afterFirst, single.Run(Commands - 1).Snapshot(), batched.RunBatch(Commands).Snapshot());
    }

    public static void StoresEveryCommand(StateMachineFixture fixture, TestFolder folder, DurableUnderTest single)
    {
        if (!fixture.UsesBatches) return;
        List<byte[]> afterFirst = DurableUnderTest.PiecesOf(single.Run(groups: 1, commands: 1).Machine);
        _ = single.Run(groups: 1, Commands - 1);
        using var batched = new DurableUnderTest(fixture, folder);
        _ = batched.Restore().Apply(Commands, isBatch: true);
        batched.Publish();
        MustApplyMoreThanFirst(afterFirst, DurableUnderTest.PiecesOf(single.Machine), DurableUnderTest.PiecesOf(batched.Machine));
        batched.Crash("after a batch").Dispose();
    }

    private static void MustApplyMoreThanFirst(List<byte[]> afterFirst, List<byte[]> afterAll, List<byte[]> afterBatch) => Expect.That(
        MachineComparison.AreSame(afterFirst, afterAll) || !MachineComparison.AreSame(afterFirst, afterBatch),
        "Only the first command of a batch changed the state. The commands of a batch share their Index, so do not use it to detect a repeated command.");
}
