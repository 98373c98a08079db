using System.Buffers;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Snapshots;

/// <summary>If a state machine has no digest, nothing can confirm a guessed repair in a long chunk (D5).</summary>
public sealed class StateWithoutDigestTests
{
    [Theory]
    [InlineData(3000, true, true)]
    [InlineData(5000, true, false)]
    [InlineData(5000, false, true)]
    public void A_flipped_bit_is_repaired_only_in_a_short_chunk(int length, bool isFlipped, bool isLoaded)
    {
        using var disk = new SimulatedDisk();
        using var files = new SnapshotFiles(disk);
        using var machine = new Zeros(length);
        var applier = new Applier(machine, new SessionOptions());
        applier.Apply(new Entry(new LogPosition(1, 1), EntryKind.Noop, default), out _);
        applier.Publish();
        var work = new SnapshotWork(files, 1, applier.BeginRestore);
        work.Add(new SaveRequest(applier.Capture()));
        while (work.HasWork) work.Step();
        SnapshotId saved = files.Open();
        string name = SnapshotName.Of(saved.Last);
        byte[] written = disk.Peek(name);
        if (isFlipped) disk.FlipBit(name, written.Length / 2, 3);
        byte[] found = disk.Peek(name);

        using SnapshotRestore restore = applier.BeginRestore();
        if (isLoaded) Assert.Equal(saved, files.Load(saved, restore));
        else Assert.Throws<StorageDamagedException>(() => files.Load(saved, restore));
        Assert.Equal(isLoaded ? written : found, disk.Peek(name));
    }

    /// <summary>A state that consists of the given number of zeros, in one piece.</summary>
    private sealed class Zeros(int length) : IStateMachine, IStateCapture, IStateRestore
    {
        private bool _isWritten;

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => Assert.Fail("there is no command");

        public void Publish(long appliedIndex)
        {
        }

        public IStateCapture Capture() => this;

        public IStateRestore BeginRestore() => this;

        public void Restore(IStateRestore restore, long appliedIndex) => Assert.Fail("nothing is put in place");

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (_isWritten) return false;
            output.Write(new byte[length]);
            _isWritten = true;
            return true;
        }

        public void Read(ReadOnlySpan<byte> piece) => Assert.Equal(new byte[length], piece.ToArray());

        public void Dispose()
        {
        }
    }
}
