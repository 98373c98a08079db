using DEngine.Core.DiskSpace;
using DEngine.Core.Memory;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Simulation.Model;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>Checks that the committed data never exceeds the memory budget that all nodes have, and that a full store can still be emptied (S5).</summary>
internal static class MemoryChecker
{
    /// <summary>Checks the size of a committed state, using the formula in the manual. From feature level 0.3 on, values in pages do not count.</summary>
    public static void OnCommitted(ModelState state, MemoryBudget? budget, bool hasPages = false)
    {
        if (budget is null) return;

        // The revision marker is a key that the leader writes briefly when it frees disk space. It and its lease are outside the budget, so that the budget
        // cannot prevent a full disk from being freed. Counters are written by a simulator-specific command, whose size a leader cannot determine.
        var keys = state.Records.Values.Where(static record => record.Key != RevisionMarker.Name && !WorkloadPlan.IsCounter(record.Key)).ToList();
        long bytes = (256L * (state.Leases.Count - (state.Records.ContainsKey(RevisionMarker.Name) ? 1 : 0)))
            + keys.Sum(record => 176L + record.Key.Length + (hasPages ? 0 : record.Value.Length) + (record.Lease == 0 ? 0 : 240 + (2 * record.Key.Length)));
        if (bytes > budget.DataBytes)
            throw new ViolationException($"HEAP at index {state.Index} the store takes {bytes} bytes, but its budget is {budget.DataBytes}");
    }

    public static void OnRejected(ReadOnlySpan<byte> command)
    {
        _ = CallerMark.Take(ref command);
        bool addsNothing = KeyValueCommand.TryRead(command, out KeyValueCommand simple) ? simple.Operation == KeyValueOperation.Delete
            : StoreCommand.TryRead(command) is StoreCommand.Renew or StoreCommand.Revoke or StoreCommand.Compact;
        if (addsNothing) throw new ViolationException("HEAP a command that adds nothing is rejected for lack of memory");
    }
}
