using DEngine.Simulation.Oracle;

namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>What becomes of a place.</summary>
internal enum Harm : byte
{
    /// <summary>One bit turns over.</summary>
    Bit,

    /// <summary>Some of its bytes become garbage.</summary>
    Garbage,

    /// <summary>It reads as zeros, as after a write that went elsewhere.</summary>
    Zeros,

    /// <summary>It has the bytes that lie before or behind it, as after a write that was meant for there.</summary>
    Misdirected,
}

/// <summary>Damage by what a place is for, however few bytes that takes.</summary>
/// <param name="Node">Whose disk.</param>
/// <param name="Role">Null: the first record of a segment, of any kind.</param>
/// <param name="Back">0: the newest of that role, 1: the one before it, and so on round.</param>
/// <param name="Harm">What becomes of it.</param>
internal sealed record DamageStep(int Node, PlaceRole? Role, int Back, Harm Harm) : NodeStep(Node);

/// <summary>The next write of records to the log is missing at its place, and lands so many sectors before it, or at the beginning of the segment.</summary>
internal sealed record MisdirectStep(int Node, int Sectors) : NodeStep(Node);

/// <summary>The next command that the node applies has another effect there than elsewhere: its memory, or its processor, is at fault.</summary>
internal sealed record WrongEffectStep(int Node) : NodeStep(Node);
