using System.Buffers;
using System.Runtime.ExceptionServices;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;
using static DEngine.Testing.MachineComparison;

namespace DEngine.Testing;

/// <summary>
/// A conformance test suite for implementations of <see cref="IStateMachine"/>, <see cref="IStateCapture"/> and <see cref="IStateRestore"/>, for use with any
/// test framework. Call <see cref="RunAll"/>, or run each of the <see cref="Cases"/> against a new <see cref="StateMachineFixture"/>.
/// </summary>
/// <example>
/// <code>
/// using DEngine.Core.StateMachine;
/// using DEngine.Protocol.Primitives;
/// using DEngine.Testing;
///
/// Console.WriteLine($"{StateMachineConformance.RunAll(() => new CounterFixture())} cases passed");
///
/// sealed class CounterFixture : StateMachineFixture
/// {
///     private readonly Counter _encoder = new();
///
///     public override IStateMachine Create() => new Counter();
///
///     public override byte[] MakeCommand(ref DeterministicRandom random) => _encoder.Encode(random.Next(1000));
/// }
///
/// sealed class Counter() : JsonStateMachine&lt;long, long, long&gt;(initial: 0)
/// {
///     protected override (long, long) Apply(long total, long amount, ApplyContext context) => (total + amount, total + amount);
/// }
/// </code>
/// </example>
public static class StateMachineConformance
{
    private const int Many = 400;

    /// <summary>The piece size at which a node starts to warn. It halts a state machine at four times this size.</summary>
    private const int PieceBytesMax = SnapshotFormat.ChunkBytesMax / 4;

    private const int GrowingCommandsMax = 4_000_000;

    /// <summary>Gets all test cases of the suite, one for each requirement.</summary>
    public static IReadOnlyList<StateMachineCase> Cases { get; } =
    [
        new("The same commands give the same replies and the same state", IsDeterministic),
        new("How commands are grouped into runs changes neither replies nor state", RunsDoNotMatter),
        new("An entry that is not for the state machine may be published without a command", PublishesNothing),
        new("A command's bytes are not kept, and a reply is added behind what the writer holds", StatesDifferWhenCommandsDo),
        new("A command that makes no sense is answered and changes nothing", RejectsMalformed),
        new("Cut and mutilated commands are answered without an exception, alike on every replica", RepliesToAnyCommand),
        new("Readers see nothing before it is published", ReadersSeeWhatIsPublished),
        new("Equal states give the same snapshot, piece by piece", SnapshotsAreEqual),
        new("A capture holds the state that was published last, not what is applied already", CapturesThePublished),
        new("A capture does not change while commands go on between its pieces", CaptureIsImmutable),
        new("Several captures at once each hold their own moment", CapturesAreIndependent),
        new("A capture may be written out by another thread while commands go on", CaptureOnAnotherThread),
        new("A capture that is let go half written changes nothing", CaptureMayBeAbandoned),
        new("A restored machine has the same state, shows the same and goes on alike", RestoresTheState),
        new("An empty state can be captured and restored", RestoresTheEmptyState),
        new("A restore replaces everything that was there", RestoreReplaces),
        new("A state is built aside by another thread while commands go on", RestoreOnAnotherThread),
        new("A capture outlives a restore", CaptureOutlivesRestore),
        new("A restore that is given up leaves no trace", RestoreMayBeAbandoned),
        new("The pieces of a snapshot stay small while the state grows", PiecesStaySmall),
        new("A new instance begins with the initial state, whatever the one before has left", StartsFromScratch),
        new("A snapshot of many pieces restores the whole state", RoundTripCases.RestoresManyPieces),
        new("A state machine that is restored at any point continues like the original", RoundTripCases.RestoresAtAnyPoint),
        new("Long commands are rejected, or their effects survive a snapshot", RoundTripCases.RestoresLongCommands),
        new(BatchCases.Name, BatchCases.AppliesEveryCommand),
    ];

    /// <summary>Runs all test cases, each with a new fixture.</summary>
    /// <param name="makeFixture">Creates a fixture. It is called once for each case. The suite disposes of the fixtures.</param>
    /// <returns>The number of cases that ran.</returns>
    /// <exception cref="ConformanceException">One or more cases failed. The message lists all of them.</exception>
    public static int RunAll(Func<StateMachineFixture> makeFixture)
    {
        ArgumentNullException.ThrowIfNull(makeFixture);
        return Expect.All(Cases.Select(promise => (promise.Name, (Action)(() => Run(promise)))));

        void Run(StateMachineCase promise)
        {
            using StateMachineFixture fixture = makeFixture();
            promise.Run(fixture);
        }
    }

    private static void IsDeterministic(StateMachineFixture fixture)
    {
        using MachineUnderTest one = New(fixture).Run(Many);
        using MachineUnderTest other = New(fixture).Run(Many);
        MustBeAlike(one, other, "after the same commands");
    }

    private static void RunsDoNotMatter(StateMachineFixture fixture)
    {
        using MachineUnderTest one = New(fixture).Run(Many, runLength: 1);
        using MachineUnderTest other = New(fixture).Run(Many, runLength: Many);
        MustBeAlike(one, other, "after one published after every command, and the other only at the end");
    }

    private static void PublishesNothing(StateMachineFixture fixture)
    {
        using MachineUnderTest machine = New(fixture);
        machine.PublishNothing();
        ulong empty = machine.Machine.ComputeDigest();
        machine.PublishNothing();
        Expect.That(machine.Machine.ComputeDigest() == empty, "Publishing an index without a command changed the digest.");
        machine.Run(10);
        List<byte[]> before = machine.Snapshot();
        machine.PublishNothing();
        MustBeSame(before, machine.Snapshot(), "before and after an entry that is not for the state machine");
        machine.Run(10);
    }

    private static void StatesDifferWhenCommandsDo(StateMachineFixture fixture)
    {
        // The bytes of commands and pieces are overwritten after each call: a machine that keeps a reference to them ends in a wrong state.
        using MachineUnderTest one = New(fixture, seed: 1).Run(Many);
        using MachineUnderTest other = New(fixture, seed: 2).Run(Many);
        Expect.That(!AreSame(one.Snapshot(), other.Snapshot()), "Different commands produced the same snapshot. Check that the snapshot contains the state, "
            + "and that Apply does not keep a reference to the command's buffer.");
        if (one.Machine.ComputeDigest() != 0)
            Expect.That(one.Machine.ComputeDigest() != other.Machine.ComputeDigest(), "Different commands produced different snapshots, but the same digest.");
    }

    private static void RejectsMalformed(StateMachineFixture fixture)
    {
        using MachineUnderTest machine = New(fixture).Run(50);
        using MachineUnderTest other = New(fixture).Run(50);
        List<byte[]> before = machine.Snapshot();
        ulong digest = machine.Machine.ComputeDigest();
        foreach (byte[] command in fixture.MalformedCommands)
        {
            byte[] reply = machine.Apply(command);
            Expect.That(reply.AsSpan().SequenceEqual(other.Apply(command)), "Two replicas returned different replies to the malformed command "
                + $"{Show(command)}.");
            machine.Publish();
            Expect.That(machine.Machine.ComputeDigest() == digest, $"The malformed command {Show(command)} changed the digest.");
            MustBeSame(before, machine.Snapshot(), $"before and after the malformed command {Show(command)}");
        }
    }

    private static void RepliesToAnyCommand(StateMachineFixture fixture)
    {
        using MachineUnderTest one = New(fixture).Run(50);
        using MachineUnderTest other = New(fixture).Run(50);
        var random = new DeterministicRandom(5);
        one.Apply([]);
        other.Apply([]);
        for (int i = 0; i < Many; i++)
        {
            byte[] command = fixture.MakeCommand(ref random);
            if (command.Length > 0 && random.Chance(0.5)) command = command[..(int)random.Next(command.Length)];
            for (int bits = (int)random.Next(4); bits > 0 && command.Length > 0; bits--)
                command[random.Next(command.Length)] ^= (byte)(1 << (int)random.Next(8));
            one.Apply(command);
            other.Apply(command);
        }
        one.Publish();
        other.Publish();
        MustBeAlike(one, other, "after truncated and corrupted commands");
    }

    private static void ReadersSeeWhatIsPublished(StateMachineFixture fixture)
    {
        using MachineUnderTest machine = New(fixture).Run(50);
        string? before = machine.VisibleState;
        if (before is null) return;
        machine.ApplyOnly(50);
        Expect.That(machine.VisibleState == before, "Readers can see the effects of commands that were applied but not yet published.");
        machine.Publish();
        using MachineUnderTest other = New(fixture).Run(50).Run(50);
        Expect.That(machine.VisibleState == other.VisibleState, "Readers of two state machines see different states after the same commands.");
    }

    private static void SnapshotsAreEqual(StateMachineFixture fixture)
    {
        using MachineUnderTest one = New(fixture).Run(Many, runLength: 3);
        using MachineUnderTest other = New(fixture).Run(Many, runLength: 50);
        List<byte[]> snapshot = one.Snapshot();
        Expect.That(snapshot.Count > 0, "The capture of a non-empty state wrote no snapshot pieces.");
        Expect.That(snapshot.All(piece => piece.Length > 0), "WriteNext returned true, but wrote nothing.");
        MustBeSame(snapshot, other.Snapshot(), "two state machines with the same state");
        MustBeSame(snapshot, one.Snapshot(), "two captures of the same state machine");
    }

    private static void CapturesThePublished(StateMachineFixture fixture)
    {
        using MachineUnderTest machine = New(fixture).Run(Many);
        List<byte[]> published = machine.Snapshot();
        machine.ApplyOnly(100);
        MustBeSame(published, machine.Snapshot(), "before and after commands that were applied, but not published");
    }

    private static void CaptureIsImmutable(StateMachineFixture fixture)
    {
        using MachineUnderTest machine = New(fixture).Run(Many);
        List<byte[]> expected = machine.Snapshot();
        IStateCapture capture = machine.Capture();
        var output = new ArrayBufferWriter<byte>();
        var pieces = new List<byte[]>();
        machine.Run(100);
        while (MachineUnderTest.WriteNext(capture, output, pieces)) machine.Run(30);
        MustBeSame(expected, pieces, "a capture written immediately, and one written while more commands were applied");
    }

    private static void CapturesAreIndependent(StateMachineFixture fixture)
    {
        using MachineUnderTest machine = New(fixture);
        var captures = new List<(IStateCapture Capture, List<byte[]> Expected)>();
        for (int i = 0; i < 4; i++)
        {
            machine.Run(60);
            captures.Add((machine.Capture(), machine.Snapshot()));
        }
        machine.Run(60);
        // Write the newest capture first, to check that the older ones do not depend on it.
        for (int i = captures.Count - 1; i >= 0; i--)
            MustBeSame(captures[i].Expected, MachineUnderTest.WriteAll(captures[i].Capture), $"capture {i + 1}, written immediately and written later");
    }

    private static void CaptureOnAnotherThread(StateMachineFixture fixture)
    {
        using MachineUnderTest machine = New(fixture).Run(Many);
        List<byte[]> expected = machine.Snapshot();
        IStateCapture capture = machine.Capture();
        List<byte[]> found = [];
        RunConcurrently(() => found = MachineUnderTest.WriteAll(capture), () => machine.Run(10));
        MustBeSame(expected, found, "a capture written immediately, and one written by another thread");
    }

    private static void CaptureMayBeAbandoned(StateMachineFixture fixture)
    {
        using MachineUnderTest machine = New(fixture).Run(Many);
        using (IStateCapture capture = machine.Machine.Capture()) capture.WriteNext(new ArrayBufferWriter<byte>());
        machine.Machine.Capture().Dispose();
        machine.Run(Many);
        using MachineUnderTest other = New(fixture).Run(Many).Run(Many);
        MustBeAlike(machine, other, "after one of them abandoned captures");
    }

    private static void RestoresTheState(StateMachineFixture fixture)
    {
        using MachineUnderTest one = New(fixture).Run(Many);
        using MachineUnderTest other = New(fixture);
        other.RestoreFrom(one, one.Snapshot());
        one.Replies.Clear();
        MustBeAlike(one, other, "after one was restored from the other's snapshot");
        one.Run(Many);
        other.Run(Many);
        MustBeAlike(one, other, "after one was restored and both applied more commands");
    }

    private static void RestoresTheEmptyState(StateMachineFixture fixture)
    {
        using MachineUnderTest one = New(fixture);
        one.PublishNothing();
        using MachineUnderTest other = New(fixture, seed: 3).Run(20);
        List<byte[]> pieces = one.Snapshot();
        while (one.Index < other.Index + 1) one.PublishNothing();
        other.Replies.Clear();
        other.RestoreFrom(one, pieces);
        MustBeAlike(one, other, "after one was restored from the other's empty snapshot");
        one.Run(20);
        other.Run(20);
        MustBeAlike(one, other, "after one was restored from an empty snapshot and both applied commands");
    }

    private static void RestoreReplaces(StateMachineFixture fixture)
    {
        using MachineUnderTest one = New(fixture, seed: 1).Run(Many);
        using MachineUnderTest other = New(fixture, seed: 2).Run(Many / 2);
        other.Replies.Clear();
        other.RestoreFrom(one, one.Snapshot());
        one.Replies.Clear();
        one.Run(50);
        other.Run(50);
        MustBeAlike(one, other, "after a restore replaced the existing state of one of them");
    }

    private static void RestoreOnAnotherThread(StateMachineFixture fixture)
    {
        using MachineUnderTest source = New(fixture, seed: 1).Run(Many);
        List<byte[]> pieces = source.Snapshot();
        using MachineUnderTest machine = New(fixture, seed: 2).Run(100);
        using MachineUnderTest undisturbed = New(fixture, seed: 2).Run(100);
        IStateRestore? built = null;
        RunConcurrently(() => built = machine.Build(pieces), () => machine.Run(10));
        while (undisturbed.Index < machine.Index) undisturbed.Run(10);
        MustBeAlike(machine, undisturbed, "after one of them read a snapshot on another thread without installing it");

        while (source.Index < machine.Index + 1) source.PublishNothing();
        machine.Machine.Restore(built!, source.Index);
        MustBeSame(pieces, machine.Snapshot(), "the snapshot that was restored, and a capture taken after the restore");
    }

    private static void CaptureOutlivesRestore(StateMachineFixture fixture)
    {
        using MachineUnderTest source = New(fixture, seed: 1).Run(Many);
        using MachineUnderTest machine = New(fixture, seed: 2).Run(Many / 2);
        List<byte[]> expected = machine.Snapshot();
        IStateCapture capture = machine.Capture();
        machine.RestoreFrom(source, source.Snapshot());
        machine.Run(50);
        MustBeSame(expected, MachineUnderTest.WriteAll(capture), "a capture written immediately, and one written after a restore");
    }

    private static void RestoreMayBeAbandoned(StateMachineFixture fixture)
    {
        using MachineUnderTest source = New(fixture, seed: 1).Run(Many);
        List<byte[]> pieces = source.Snapshot();
        using MachineUnderTest machine = New(fixture, seed: 2).Run(100);
        using MachineUnderTest undisturbed = New(fixture, seed: 2).Run(100);
        machine.Build(pieces).Dispose();
        machine.Build(pieces[..(pieces.Count / 2)]).Dispose();
        machine.Machine.BeginRestore().Dispose();
        machine.Run(100);
        undisturbed.Run(100);
        MustBeAlike(machine, undisturbed, "after one of them abandoned restores");
    }

    /// <summary>Doubles the number of commands for as long as the longest piece grows with it.</summary>
    private static void PiecesStaySmall(StateMachineFixture fixture)
    {
        using MachineUnderTest machine = New(fixture).Run(Many);
        for (int before = 0, longest; (longest = machine.Snapshot().Append([]).Max(piece => piece.Length)) > before + (before / 4); before = longest)
        {
            Expect.That(
                longest < PieceBytesMax && machine.Index < GrowingCommandsMax,
                $"A snapshot piece grows with the state, and is {longest} bytes after {machine.Index} commands. Write about 64 KiB in each call to WriteNext, "
                + "and return true.");
            machine.Run((int)machine.Index, runLength: Many).Replies.Clear();
        }
    }

    private static void StartsFromScratch(StateMachineFixture fixture)
    {
        List<byte[]> initial;
        IStateMachine stopped;
        using (MachineUnderTest first = New(fixture))
        {
            (initial, stopped) = (first.Snapshot(), first.Machine);
            first.Run(50);
        }

        using var next = new MachineUnderTest(fixture, machine: fixture.Restart(stopped));
        Expect.That(
            AreSame(initial, next.Snapshot()),
            "A new instance contains state that the previous instance applied. A node applies those commands again at startup, so a new instance must start "
            + "from the initial state and delete any old files.");
    }

    private static MachineUnderTest New(StateMachineFixture fixture, ulong seed = 1) => new(fixture, seed);

    /// <summary>
    /// Runs <paramref name="background"/> on a new thread, and calls <paramref name="foreground"/> repeatedly on this thread until the new thread has finished.
    /// </summary>
    private static void RunConcurrently(Action background, Action foreground)
    {
        ExceptionDispatchInfo? failure = null;
        var thread = new Thread(() =>
        {
            try
            {
                background();
            }
            catch (Exception error)
            {
                failure = ExceptionDispatchInfo.Capture(error);
            }
        });
        thread.Start();
        do foreground();
        while (thread.IsAlive);
        thread.Join();
        failure?.Throw();
    }
}
