using DEngine.Core.DiskSpace;
using DEngine.Core.Memory;
using DEngine.Core.Nodes;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Writes;

/// <summary>Checks that a write fits into the memory of every voter. See <see cref="MemoryBudgetCheck"/>.</summary>
internal sealed class MemoryCheck(Applier applier, MemoryBudgetCheck memory, SaveScheduler saves, FreeSpace space, StoreMaintenance? store) : IWriteCheck
{
    /// <summary>
    /// Whether the history is so large that puts must wait for its compaction, whose entries also need space in the log. The newest revision is never
    /// compacted.
    /// </summary>
    public bool IsBlockedByHistory => store?.Engine.Keys is { HistoryRevisions: > 1 } keys && keys.HistoryBytes / 2 > space.HistoryBytesMax;

    public WriteCheckResult Check(in Write write, TimeSpan now)
    {
        if (write.Command.Kind != EntryKind.Command) return default;
        bool isOutgrown = saves.IsOutgrown(memory.Budget);
        if (isOutgrown && write.Machine is not null) return Rejection.MemoryInUse;
        if (write.IsForNamedMachine) return default;
        return memory.Check(write.Command, isOutgrown || IsBlockedByHistory, applier.Applied);
    }
}
