using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Testing;

/// <summary>
/// Calls a durable state machine as a node would, and records the state that belongs to each of its receipts. A receipt is a numbered record of the
/// applied entries, which the state machine must store atomically with its state.
/// </summary>
/// <param name="fixture">Creates the state machine and its commands.</param>
/// <param name="folder">Provides the directories.</param>
internal sealed class DurableUnderTest(StateMachineFixture fixture, TestFolder folder) : IDisposable
{
    private const long FirstDateMs = 1_893_456_000_000;

    private readonly CommandScope _scope = new(service: null);

    /// <summary>The receipts of the open directory, from number 1 on.</summary>
    private List<Published> _receipts = [];
    private DeterministicRandom _random = new(1);
    private long _index;
    private long _deleteBefore;
    private bool _isDisposed;

    public IDurableStateMachine Machine { get; } = fixture.Create() as IDurableStateMachine
        ?? throw new ConformanceException($"The fixture's state machine does not implement {nameof(IDurableStateMachine)}.");

    public string Directory { get; private set; } = "";

    /// <summary>Called after each call of the state machine, with a description of that call.</summary>
    public Action<string>? AfterCall { get; set; }

    public static List<byte[]> PiecesOf(IStateMachine machine)
    {
        using IStateCapture capture = machine.Capture();
        return MachineUnderTest.WriteAll(capture);
    }

    public static bool AreEqual(List<byte[]> one, List<byte[]> other) =>
        one.Count == other.Count && one.Zip(other).All(static pair => pair.First.AsSpan().SequenceEqual(pair.Second));

    /// <summary>Restores a state into a new directory.</summary>
    /// <param name="pieces">The pieces of the state to restore, or null to use the state machine's current state.</param>
    public DurableUnderTest Restore(List<byte[]>? pieces = null)
    {
        pieces ??= PiecesOf(Machine);
        string directory = folder.CreateDirectory();
        IStateRestore restore = Machine.BeginRestore(directory);
        foreach (byte[] piece in pieces) restore.Read(piece);
        Machine.Restore(restore, _index);
        (Directory, _receipts, _deleteBefore) = (directory, [], 0);
        Publish();
        return this;
    }

    /// <summary>Applies the next commands without publishing them.</summary>
    /// <returns>Their replies.</returns>
    public List<byte[]> Apply(int count, bool isBatch = false)
    {
        List<byte[]> replies = [];
        for (int i = 0; i < count; i++)
        {
            var reply = new ArrayBufferWriter<byte>();
            Machine.Apply(NextContext(batchPosition: isBatch ? i : 0), fixture.MakeCommand(ref _random), reply);
            replies.Add(reply.WrittenSpan.ToArray());
            AfterCall?.Invoke($"after Apply of entry {_index}");
        }

        return replies;
    }

    public DurableUnderTest Run(int groups, int commands)
    {
        for (int i = 0; i < groups; i++)
        {
            _ = Apply(commands);
            Publish();
        }

        return this;
    }

    public void RaiseVersion(int previousVersion)
    {
        Machine.OnVersionRaised(previousVersion, NextContext());
        AfterCall?.Invoke("after OnVersionRaised");
    }

    public void Publish(int receiptBytes = 100)
    {
        long number = _receipts.Count + 1;
        byte[] bytes = [.. Enumerable.Range(0, receiptBytes).Select(place => (byte)(place * number))], lent = [.. bytes];
        Machine.Publish(_index, new StateReceipt(number, lent, _deleteBefore));
        Array.Fill(lent, (byte)0xEE);
        _receipts.Add(new Published(bytes, PiecesOf(Machine), Machine.StateDigest, fixture.ReadPublished(Machine), _index, _random));
        AfterCall?.Invoke($"after Publish of receipt {number}");
    }

    /// <summary>Does what a node does for a checkpoint, which releases the older receipts.</summary>
    public void Checkpoint()
    {
        Action sync = Machine.BeginSync();
        long number = _receipts.Count;
        AfterCall?.Invoke("after BeginSync");
        _ = Apply(1);
        sync();
        AfterCall?.Invoke("after the action of BeginSync");
        _deleteBefore = number;
        Publish();
    }

    /// <summary>Opens a copy of the directory in a new instance, as if this process had been killed. The commands continue after the newest receipt.</summary>
    public DurableUnderTest Crash(string when)
    {
        var next = new DurableUnderTest(fixture, folder) { Directory = folder.Copy(Directory), _receipts = [.. _receipts], _deleteBefore = _deleteBefore };
        try
        {
            next.Open($"After a crash {when}");
            return next;
        }
        catch
        {
            next.Dispose();
            throw;
        }
    }

    /// <summary>Opens the directory, and checks that it has the state of its newest receipt, and the receipts that are still needed.</summary>
    /// <param name="when">The prefix of the failure message.</param>
    public void Open(string when)
    {
        const string atomic = "Store a group of commands and its receipt in one atomic write, and nothing before that.";
        long newest = Machine.Open(Directory);
        Expect.That(newest > 0 && newest <= _receipts.Count, $"{when}, Open returned {newest}, but receipts 1 to {_receipts.Count} were published. {atomic}");
        Published expected = _receipts[(int)newest - 1];
        Expect.That(
            AreEqual(PiecesOf(Machine), expected.Pieces) && Machine.StateDigest == expected.Digest && fixture.ReadPublished(Machine) == expected.Visible,
            $"{when}, the newest receipt is number {newest}, but the state is not the one that was published with that receipt. {atomic}");

        // A killed process loses nothing that it has handed to the operating system, but a state machine may buffer its writes until the next sync.
        Expect.That(newest >= _deleteBefore, $"{when}, Open returned receipt {newest}, although receipt {_deleteBefore} had been flushed by BeginSync.");
        for (long number = Math.Max(1, _deleteBefore); number <= newest; number++)
        {
            Expect.That(
                Machine.ReadReceipt(number)?.AsSpan().SequenceEqual(_receipts[(int)number - 1].Bytes) == true,
                $"{when}, ReadReceipt({number}) did not return the bytes that were published. Keep every receipt from DeleteBefore on.");
        }

        Expect.That(Machine.ReadReceipt(newest + 1) is null, $"{when}, ReadReceipt({newest + 1}) returned a receipt after the newest one.");
        _receipts.RemoveRange((int)newest, _receipts.Count - (int)newest);
        (_index, _random) = (expected.Index, expected.Random);
    }

    /// <summary>Catches up with another instance that has applied more of the same commands.</summary>
    public void CatchUpWith(DurableUnderTest other)
    {
        _ = Apply((int)(other._index - _index));
        Publish();
    }

    public void Dispose()
    {
        if (!_isDisposed) (Machine as IDisposable)?.Dispose();
        _isDisposed = true;
    }

    private ApplyContext NextContext(int batchPosition = 0) => new(batchPosition == 0 ? ++_index : _index, Time: TimeSpan.FromMilliseconds(_index * 1379))
    {
        BatchPosition = batchPosition,
        Level = FeatureLevel.Newest,
        Version = Machine.Version,
        DateMs = FirstDateMs + (_index * 1379),
        Scope = _scope.Begin(ServiceData.Blank),
    };

    private sealed record Published(byte[] Bytes, List<byte[]> Pieces, ulong Digest, string? Visible, long Index, DeterministicRandom Random);
}
