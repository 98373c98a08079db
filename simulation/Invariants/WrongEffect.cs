using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Simulation.Workload;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Simulates a replica that applies a command incorrectly: it alone gets an extra record, under a key that no client requests by name. Faulty memory, or
/// a compiler or library that computes differently on that node, could do the same, and no checksum of an entry or a file would detect it.
/// </summary>
internal static class WrongEffect
{
    private static readonly byte[] Key = [0xFF, (byte)'?'];

    /// <summary>Adds the extra record to the applied and published state, through the same interface that restores a snapshot.</summary>
    public static void AddTo(WorkloadStore store, long appliedIndex)
    {
        IStateRestore changed = store.BeginRestore();
        var piece = new ArrayBufferWriter<byte>();
        using (IStateCapture capture = store.Capture())
        {
            for (; capture.WriteNext(piece); piece.ResetWrittenCount()) changed.Read(piece.WrittenSpan);
        }

        // The record is older than all history, so no list of changes has to include it. Its version distinguishes two such faults.
        RecordCodec.Write(piece, Key, default, new RecordMetadata(CreateRevision: 1, ModifyRevision: 1, Version: appliedIndex, Lease: 0));
        changed.Read(piece.WrittenSpan);
        store.Restore(changed, appliedIndex);
    }

    public static bool IsIn(in KeyValueView view) => view.TryGet(Key, out _);
}
