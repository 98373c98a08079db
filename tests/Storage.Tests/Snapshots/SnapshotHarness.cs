using System.Buffers;
using DEngine.Core.Members;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;

namespace DEngine.Storage.Tests.Snapshots;

/// <summary>Produces and restores snapshots with the real applier and the real store.</summary>
internal sealed class SnapshotHarness
{
    private readonly KeyValueStore _store = new();

    public SnapshotHarness() => Applier = new Applier(_store, new SessionOptions());

    public Applier Applier { get; private set; }

    public ulong Digest => Applier.ComputeDigest();

    public SnapshotRestore BeginRestore() => Applier.BeginRestore();

    public static Entry Put(long term, long index) => Put(term, index, BitConverter.GetBytes(index % 50), new byte[index % 90]);

    public static Entry Put(long term, long index, byte[] key, byte[] value)
    {
        KeyValueCommand put = KeyValueCommand.Put(key, value);
        byte[] command = new byte[put.Size];
        put.Write(command);
        var payload = new ArrayBufferWriter<byte>();
        SessionEnvelope.WithoutSession(command).Write(payload);
        return new Entry(new LogPosition(term, index), EntryKind.Command, payload.WrittenMemory);
    }

    public void Apply(in Entry entry)
    {
        Applier.Apply(entry, out _);
        Applier.Publish();
    }

    /// <summary>Applies entries up to an index. Their effect does not depend on their term.</summary>
    public SnapshotHarness ApplyThrough(long index, long term = 1)
    {
        while (Applier.AppliedIndex < index) Apply(Put(term, Applier.AppliedIndex + 1));
        return this;
    }

    public SnapshotId Save(SnapshotFiles files, Membership? members = null)
    {
        using SnapshotCapture capture = Applier.Capture(members);
        var piece = new ArrayBufferWriter<byte>();
        files.BeginWrite(capture.Last, capture.Level);
        while (capture.WriteNext(piece, out SnapshotSection section))
        {
            files.Write(section, piece.WrittenSpan);
            piece.ResetWrittenCount();
        }

        return files.FinishWrite();
    }

    /// <summary>Recovers a node from the disk as startup does, and applies all entries that it finds.</summary>
    public static (NodeRecovery Recovery, SnapshotHarness State) Recover(IDisk disk, WriteAheadLogOptions? options = null)
    {
        var state = new SnapshotHarness();
        using var log = new WriteAheadLog(disk, options ?? LogHarness.Tiny);
        using var files = new SnapshotFiles(disk);
        NodeRecovery recovery = NodeRecovery.Read(log, files, state._store, new SessionOptions());
        state.Applier = new Applier(state._store, new SessionOptions());
        if (recovery.Restore is { } restore) state.Applier.Restore(restore, recovery.Snapshot.Last);
        for (long index = state.Applier.AppliedIndex + 1; index <= recovery.Log.LastIndex; index++) state.Apply(recovery.Log[index]);
        return (recovery, state);
    }
}
