using DEngine.Simulation.Oracle;

namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>How a region of a file is corrupted.</summary>
internal enum CorruptionKind : byte
{
    /// <summary>One bit is flipped.</summary>
    Bit,

    /// <summary>Some of the region's bytes become garbage.</summary>
    Garbage,

    /// <summary>The region reads as zeros, as if its write had gone elsewhere.</summary>
    Zeros,

    /// <summary>The region gets the bytes that precede or follow it, as if it had received a write that was meant for there.</summary>
    Misdirected,

    /// <summary>One bit is flipped in a record that spans sectors and that no later record shows to be synced, so that it resembles a torn write.</summary>
    TailBit,
}

/// <summary>Corrupts a region that is selected by its role, so that even very small regions can be targeted.</summary>
/// <param name="Node">The node whose disk is corrupted.</param>
/// <param name="Role">The role of the region, or null for the first record of a segment, of any kind.</param>
/// <param name="Back">Which region with that role is corrupted: 0 is the newest, 1 is the one before it, and so on, wrapping around.</param>
/// <param name="Kind">How the region is corrupted.</param>
internal sealed record DamageStep(int Node, RegionRole? Role, int Back, CorruptionKind Kind) : NodeStep(Node);

/// <summary>
/// The next write of log records is misdirected. It lands the given number of sectors too early, or at the beginning of the segment, and is missing from its
/// intended location.
/// </summary>
internal sealed record MisdirectStep(int Node, int Sectors) : NodeStep(Node);

/// <summary>The next command that the node applies has a different effect there than on the other nodes, as if its memory or processor were faulty.</summary>
internal sealed record WrongEffectStep(int Node) : NodeStep(Node);

/// <summary>Corrupts a byte in every file that exists only during a transfer: a partly received snapshot, or a scratch file.</summary>
/// <param name="Node">The node whose disk is corrupted.</param>
/// <param name="Offset">The offset of the byte, modulo the length of the file.</param>
internal sealed record TransferCorruptionStep(int Node, long Offset) : NodeStep(Node);
