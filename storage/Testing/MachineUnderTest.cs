using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Testing;

/// <summary>Applies the fixture's commands to a state machine at consecutive indexes, and records the replies.</summary>
internal sealed class MachineUnderTest(StateMachineFixture fixture, ulong seed = MachineUnderTest.DefaultSeed, IStateMachine? machine = null) : IDisposable
{
    public const ulong DefaultSeed = 1;

    private const byte Untouched = 0xA5;

    /// <summary>
    /// The limit on the pieces of one capture, far above what any test case needs. Without it, a capture that wrongly includes later writes would never end.
    /// </summary>
    private const int PiecesMax = 20_000;

    /// <summary>The date before the first entry: about 100 seconds before the year 2030 begins, in UTC.</summary>
    private const long FirstDateMs = 1_893_455_900_123;

    private const long DayMs = 86_400_000;

    private readonly List<IDisposable> _held = [];
    private readonly CommandScope _scope = new(service: null);
    private DeterministicRandom _random = new(seed);

    public IStateMachine Machine { get; } = Adopted(machine ?? fixture.Create());

    public List<byte[]> Replies { get; } = [];

    /// <summary>Index of the last entry applied.</summary>
    public long Index { get; private set; }

    /// <summary>Applies the next commands of the stream without publishing them.</summary>
    public MachineUnderTest ApplyOnly(int count)
    {
        for (int i = 0; i < count; i++) Apply(fixture.MakeCommand(ref _random));
        return this;
    }

    /// <summary>Applies the next commands of the stream in groups of the given length, and publishes after each group.</summary>
    public MachineUnderTest Run(int count, int runLength = 7)
    {
        for (int done = 0; done < count; done += runLength)
        {
            ApplyOnly(Math.Min(runLength, count - done));
            Publish();
        }
        return this;
    }

    /// <summary>Applies the next commands of the stream as one log entry, and publishes it.</summary>
    public MachineUnderTest RunBatch(int count)
    {
        for (int position = 0; position < count; position++) Apply(fixture.MakeCommand(ref _random), position);
        Publish();
        return this;
    }

    public void Publish() => Machine.Publish(Index);

    /// <summary>Publishes an entry that has no command for the state machine, such as a leader's no-op.</summary>
    public void PublishNothing() => Machine.Publish(++Index);

    /// <summary>
    /// Applies one command and records the reply. The buffer that the state machine received is overwritten afterward, because it is valid only during the
    /// call.
    /// </summary>
    public byte[] Apply(ReadOnlySpan<byte> command, int batchPosition = 0)
    {
        byte[] lent = command.ToArray();
        var reply = new ArrayBufferWriter<byte>();
        reply.Write([Untouched]);
        int version = (Machine as IVersionedStateMachine)?.Version ?? 0;
        if (batchPosition == 0) Index++;
        var context = new ApplyContext(Index, Time: TimeSpan.FromMilliseconds(TimeMsAt(Index)))
        {
            BatchPosition = batchPosition,
            Level = FeatureLevel.Newest,
            Version = version,
            DateMs = DateMsAt(Index),
            Scope = _scope.Begin(ServiceData.Blank),
        };
        try
        {
            Machine.Apply(context, lent, reply);
        }
        catch (Exception error)
        {
            throw new ConformanceException(
                $"The command {MachineComparison.Show(command)} of {command.Length} bytes caused {error.GetType().Name} to be thrown by Apply at entry "
                + $"{Index}. As a log entry, it would halt every replica. The exception says: {error.Message}", error);
        }

        Array.Fill(lent, (byte)0xEE);
        ReadOnlySpan<byte> written = reply.WrittenSpan;
        Expect.That(written[0] == Untouched, $"The reply to entry {Index} overwrote existing data in the buffer writer.");
        Replies.Add(written[1..].ToArray());
        return Replies[^1];
    }

    public IStateCapture Capture()
    {
        IStateCapture capture = Machine.Capture();
        _held.Add(capture);
        return capture;
    }

    public List<byte[]> Snapshot()
    {
        using IStateCapture capture = Machine.Capture();
        return WriteAll(capture);
    }

    /// <summary>Returns all pieces of a capture. One writer is reused for all of them, as in production.</summary>
    public static List<byte[]> WriteAll(IStateCapture capture)
    {
        var pieces = new List<byte[]>();
        var output = new ArrayBufferWriter<byte>();
        while (WriteNext(capture, output, pieces))
        {
            // The loop condition collects the pieces.
        }
        return pieces;
    }

    public static bool WriteNext(IStateCapture capture, ArrayBufferWriter<byte> output, List<byte[]> pieces)
    {
        output.ResetWrittenCount();
        bool wrote = capture.WriteNext(output);
        if (!wrote) Expect.That(output.WrittenCount == 0, $"WriteNext returned false, but wrote {output.WrittenCount} bytes. Return true from every call that "
            + "writes a piece, and then false from a final call that writes nothing.");
        if (wrote) pieces.Add(output.WrittenSpan.ToArray());
        Expect.That(pieces.Count <= PiecesMax, $"A capture never finishes: WriteNext has written more than {PiecesMax} pieces.");
        return wrote;
    }

    public IStateRestore Build(List<byte[]> pieces)
    {
        IStateRestore restore = Machine.BeginRestore();
        for (int i = 0; i < pieces.Count; i++)
        {
            byte[] lent = [.. pieces[i]];
            try
            {
                restore.Read(lent);
            }
            catch (Exception error)
            {
                restore.Dispose();
                throw new ConformanceException(
                    $"IStateRestore.Read threw {error.GetType().Name} on piece {i + 1} of {pieces.Count}, which WriteNext had written: {error.Message}", error);
            }

            Array.Fill(lent, (byte)0xEE);
        }
        return restore;
    }

    /// <summary>
    /// Restores the state of another instance, and takes over its position in the command stream so that both continue with the same commands.
    /// </summary>
    public void RestoreFrom(MachineUnderTest other, List<byte[]> pieces)
    {
        IStateRestore restore = Build(pieces);
        (ulong saved, ulong read) = (other.Machine.StateDigest, restore.StateDigest);
        Machine.Restore(restore, other.Index);
        Expect.That(read == saved, $"The StateDigest of the captured state is {saved:x16}, but the StateDigest of its restore is {read:x16}. A node would "
            + "reject its own snapshot.");
        Index = other.Index;
        _random = other._random;
    }

    public string? VisibleState => fixture.ReadPublished(Machine);

    public void Dispose()
    {
        foreach (IDisposable held in _held) held.Dispose();
        (Machine as IDisposable)?.Dispose();
    }

    /// <summary>Entries are one second apart on average. Their milliseconds vary, so that a state machine that stores whole seconds loses something.</summary>
    private static long TimeMsAt(long index) => (index * 1000) + (index * 379 % 1000);

    /// <summary>
    /// The date also jumps by a day at entries 150, 300, 450 and 600. It stops jumping then, so that a state whose items expire by date can still grow.
    /// </summary>
    private static long DateMsAt(long index) => FirstDateMs + TimeMsAt(index) + (Math.Min(index / 150, 4) * DayMs);

    private static IStateMachine Adopted(IStateMachine machine)
    {
        _ = ServiceCore.Adopt(machine);
        return machine;
    }
}
