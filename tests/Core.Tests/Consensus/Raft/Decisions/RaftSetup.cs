using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>What n1 starts with. By default it is one of three voters, in term 2, with the entries 1:1, 1:2 and 2:3.</summary>
internal sealed record RaftSetup
{
    /// <summary>A new directory of a cluster that has yet to be formed.</summary>
    public static RaftSetup Forming => new() { IsInitial = true, Directory = 1000, Log = [], Term = 0 };

    /// <summary>In the notation of <see cref="ScriptedRaft.MembersOf"/>.</summary>
    public string Members { get; init; } = "1 2 3";

    /// <summary>What the configuration file lists; null: the members.</summary>
    public string? Listed { get; init; }

    /// <summary>The entry at this index names these members.</summary>
    public (long Index, string Members)? Logged { get; init; }

    /// <summary>The members know each other's directories, and have a history.</summary>
    public bool AreNamed { get; init; }

    /// <summary>The directory that n1 runs on; null: the one that the members know, if any.</summary>
    public ulong? Directory { get; init; }

    public bool IsInitial { get; init; }

    /// <summary>The terms of the entries.</summary>
    public long[] Log { get; init; } = [1, 1, 2];

    public EntryKind Kind { get; init; } = EntryKind.Command;

    /// <summary>So many of the entries are in a snapshot instead.</summary>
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
