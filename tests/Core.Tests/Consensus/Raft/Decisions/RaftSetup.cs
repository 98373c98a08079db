using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>The initial state of n1. By default it is one of three voters, in term 2, with the entries 1:1, 1:2 and 2:3.</summary>
internal sealed record RaftSetup
{
    /// <summary>A new directory of a cluster that has yet to be formed.</summary>
    public static RaftSetup Forming => new() { IsInitial = true, Directory = 1000, Log = [], Term = 0 };

    /// <summary>The members, in the notation of <see cref="ScriptedRaft.MembersOf"/>.</summary>
    public string Members { get; init; } = "1 2 3";

    /// <summary>The nodes that the configuration file lists, or null if it lists the members.</summary>
    public string? Listed { get; init; }

    /// <summary>The entry at this index names these members.</summary>
    public (long Index, string Members)? Logged { get; init; }

    /// <summary>Whether the members know each other's directories and have a lineage.</summary>
    public bool AreDirectoriesKnown { get; init; }

    /// <summary>The directory that n1 runs on, or null for the one that the members know, if any.</summary>
    public ulong? Directory { get; init; }

    public bool IsInitial { get; init; }

    /// <summary>The terms of the entries.</summary>
    public long[] Log { get; init; } = [1, 1, 2];

    public EntryKind Kind { get; init; } = EntryKind.Command;

    /// <summary>The number of entries that are in a snapshot instead of the log.</summary>
    public int Compacted { get; init; }

    public long Committed { get; init; }

    public long Term { get; init; } = 2;

    public uint VotedFor { get; init; }

    public RecoveryReason Recovery { get; init; }

    public uint Starts { get; init; } = 1;

    public uint ProtectedMs { get; init; }

    public RaftOptions Options { get; init; } = new();

    public SnapshotPolicy Snapshots { get; init; } = new() { RetainedEntries = 0, ChunkBytes = 100, WindowBytes = 200 };
}
