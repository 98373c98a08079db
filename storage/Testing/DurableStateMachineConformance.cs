using DEngine.Core.StateMachine;

namespace DEngine.Testing;

/// <summary>
/// A conformance test suite for implementations of <see cref="IDurableStateMachine"/>, for use with any test framework. Call <see cref="RunAll"/>, or run each
/// of the <see cref="Cases"/> against a new <see cref="StateMachineFixture"/>. Run <see cref="StateMachineConformance"/> with the same fixture too.
/// </summary>
/// <remarks>
/// A receipt is a numbered record of the applied entries, which the node passes to Publish and the state machine must store atomically with its state.
/// The suite simulates a crash by copying the open directory between two calls, so the state machine must not open its files exclusively. It cannot detect
/// a write that is not atomic within one call, or a missing fsync.
/// </remarks>
public static class DurableStateMachineConformance
{
    private const int LargeReceiptBytes = (1 << 20) + (64 << 10);

    /// <summary>Gets all test cases of the suite, one for each requirement.</summary>
    public static IReadOnlyList<StateMachineCase> Cases { get; } =
    [
        Case("After a crash between any two calls, the directory has the state of its newest receipt", SurvivesCrashes),
        Case("A state that was opened after a crash continues like the original", ContinuesAfterCrash),
        Case("A version upgrade is stored together with its receipt", UpgradeIsAtomic),
        Case("Receipts and the timing of Publish are not part of a capture", CapturesLeaveReceiptsOut),
        Case("Open discards unpublished changes, and keeps published ones", OpenDiscardsUnpublished),
        Case("Dispose discards unpublished changes, and keeps the files", DisposeKeepsFiles),
        Case("A restore discards unpublished changes, and leaves the previous directory intact", RestoreLeavesPrevious),
        Case("Open does not mistake an empty directory for a state", RejectsEmptyDirectory),
        Case("A large receipt is stored", StoresLargeReceipt),
        Case($"{BatchCases.Name} to the directory", BatchCases.StoresEveryCommand),
    ];

    /// <summary>Runs all test cases, each with a new fixture.</summary>
    /// <param name="makeFixture">
    /// Creates a fixture whose state machines implement <see cref="IDurableStateMachine"/>. It is called once for each case, and the suite disposes of the
    /// fixtures. Version upgrades are tested only with a <see cref="DurableStateMachineFixture"/>.
    /// </param>
    /// <returns>The number of cases that ran.</returns>
    /// <exception cref="ConformanceException">One or more cases failed. The message lists all of them.</exception>
    public static int RunAll(Func<StateMachineFixture> makeFixture)
    {
        ArgumentNullException.ThrowIfNull(makeFixture);
        return Expect.All(Cases.Select(one => (one.Name, (Action)(() =>
        {
            using StateMachineFixture fixture = makeFixture();
            one.Run(fixture);
        }))));
    }

    private static StateMachineCase Case(string name, Action<StateMachineFixture, TestFolder, DurableUnderTest> run) => new(name, fixture =>
    {
        using var folder = new TestFolder();
        using var machine = new DurableUnderTest(fixture, folder);
        run(fixture, folder, machine.Restore());
    });

    private static void SurvivesCrashes(StateMachineFixture fixture, TestFolder folder, DurableUnderTest machine)
    {
        machine.Checkpoint();
        CrashAfterEveryCall(machine);
        for (int round = 0; round < 2; round++)
        {
            machine.Run(groups: 3, commands: 1).Run(groups: 2, commands: 4).Run(groups: 1, commands: 0).Checkpoint();
            _ = machine.Run(groups: 2, commands: 2);
        }

        List<byte[]> pieces = DurableUnderTest.PiecesOf(machine.Machine);
        machine.AfterCall = null;
        machine.Restore(pieces).Checkpoint();
        CrashAfterEveryCall(machine);
        _ = machine.Run(groups: 2, commands: 2);
    }

    private static void ContinuesAfterCrash(StateMachineFixture fixture, TestFolder folder, DurableUnderTest machine)
    {
        machine.Run(groups: 10, commands: 10).Checkpoint();
        _ = machine.Run(groups: 2, commands: 5).Apply(3);
        using DurableUnderTest restarted = machine.Crash("between Apply and Publish");
        machine.Publish();
        restarted.CatchUpWith(machine);
        Expect.That(
            DurableUnderTest.AreEqual(machine.Apply(50), restarted.Apply(50)),
            "After Open, the same commands got different replies. Something that Apply depends on is not stored in the directory.");
        machine.Publish();
        restarted.Checkpoint();
        machine.CatchUpWith(restarted);
        MustBeEqual(machine, restarted, "After Open, the same commands gave a different state. Something that Apply depends on is not in the directory.");
        restarted.Crash("of an instance that had been restarted before").Dispose();
    }

    private static void UpgradeIsAtomic(StateMachineFixture fixture, TestFolder folder, DurableUnderTest machine)
    {
        if (fixture is not DurableStateMachineFixture upgradable) return;
        IVersionedStateMachine earlier = upgradable.CreateEarlierVersion();
        using var owned = earlier as IDisposable;
        machine.Restore(DurableUnderTest.PiecesOf(earlier));
        machine.Machine.BeginSync()();
        CrashAfterEveryCall(machine);
        machine.RaiseVersion(earlier.Version);
        machine.Publish();
        _ = machine.Run(groups: 1, commands: 2);
    }

    private static void CapturesLeaveReceiptsOut(StateMachineFixture fixture, TestFolder folder, DurableUnderTest machine)
    {
        using var other = new DurableUnderTest(fixture, folder);
        _ = machine.Run(groups: 60, commands: 1);
        _ = other.Restore().Run(groups: 2, commands: 30);
        MustBeEqual(machine, other, "The same commands in different groups gave different captures or digests. Leave the receipts out of both.");

        IStateMachine scratch = fixture.Create();
        using var owned = scratch as IDisposable;
        List<byte[]> pieces = DurableUnderTest.PiecesOf(machine.Machine);
        IStateRestore restore = scratch.BeginRestore();
        foreach (byte[] piece in pieces) restore.Read(piece);
        scratch.Restore(restore, appliedIndex: 60);
        Expect.That(
            DurableUnderTest.AreEqual(pieces, DurableUnderTest.PiecesOf(scratch)),
            "A state that was restored without a directory has a different capture than the original. Leave the receipts out of captures.");
    }

    private static void OpenDiscardsUnpublished(StateMachineFixture fixture, TestFolder folder, DurableUnderTest machine)
    {
        using var other = new DurableUnderTest(fixture, folder);
        machine.Run(groups: 3, commands: 5).Checkpoint();
        _ = machine.Apply(20);
        machine.Open("After Open of the directory that was already open");
        _ = machine.Run(groups: 1, commands: 20);
        other.Restore().CatchUpWith(machine);
        MustBeEqual(machine, other, "Commands that were applied, but not published, had an effect after Open. Open must discard them.");
    }

    private static void DisposeKeepsFiles(StateMachineFixture fixture, TestFolder folder, DurableUnderTest machine)
    {
        using var stopped = new DurableUnderTest(fixture, folder);
        stopped.Restore().Run(groups: 3, commands: 5).Checkpoint();
        _ = stopped.Apply(5);
        stopped.Dispose();
        stopped.Crash("that follows Dispose").Dispose();
    }

    private static void RestoreLeavesPrevious(StateMachineFixture fixture, TestFolder folder, DurableUnderTest machine)
    {
        List<byte[]> initial = DurableUnderTest.PiecesOf(machine.Machine);
        machine.Run(groups: 3, commands: 5).Checkpoint();
        (string previous, List<byte[]> pieces) = (machine.Directory, DurableUnderTest.PiecesOf(machine.Machine));
        machine.Machine.BeginSync()();
        _ = machine.Apply(5);
        machine.Machine.BeginRestore(folder.CreateDirectory()).Dispose();
        _ = machine.Restore(initial);
        Expect.That(DurableUnderTest.AreEqual(initial, DurableUnderTest.PiecesOf(machine.Machine)), "The state after Restore is not the restored one.");
        Expect.That(TestFolder.HasFiles(previous), "Restore deleted the files of the previous directory, which the node's checkpoint still references.");
        _ = machine.Machine.Open(previous);
        Expect.That(
            DurableUnderTest.AreEqual(pieces, DurableUnderTest.PiecesOf(machine.Machine)),
            "After Restore, the previous directory does not have the state that was last published in it.");
    }

    private static void RejectsEmptyDirectory(StateMachineFixture fixture, TestFolder folder, DurableUnderTest machine)
    {
        try
        {
            long number = machine.Machine.Open(folder.CreateDirectory());
            Expect.That(number == 0, $"Open of an empty directory returned receipt {number}. Throw StorageDamagedException instead.");
        }
        catch (IOException)
        {
            // This is what the contract asks for.
        }

        _ = machine.Restore(InitialPieces(fixture)).Run(groups: 1, commands: 3);
    }

    private static void StoresLargeReceipt(StateMachineFixture fixture, TestFolder folder, DurableUnderTest machine)
    {
        machine.Publish(LargeReceiptBytes);
        machine.Machine.BeginSync()();
        machine.Crash("after a large receipt").Dispose();
    }

    private static List<byte[]> InitialPieces(StateMachineFixture fixture)
    {
        IStateMachine machine = fixture.Create();
        using var owned = machine as IDisposable;
        return DurableUnderTest.PiecesOf(machine);
    }

    private static void CrashAfterEveryCall(DurableUnderTest machine) => machine.AfterCall = when => machine.Crash(when).Dispose();

    private static void MustBeEqual(DurableUnderTest one, DurableUnderTest other, string otherwise) => Expect.That(
        DurableUnderTest.AreEqual(DurableUnderTest.PiecesOf(one.Machine), DurableUnderTest.PiecesOf(other.Machine))
        && one.Machine.StateDigest == other.Machine.StateDigest,
        otherwise);
}
