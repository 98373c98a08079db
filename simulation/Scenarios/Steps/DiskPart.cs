namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>What of a disk a fault befalls.</summary>
internal enum DiskPart : byte
{
    Whole,
    Log,
    Snapshots,
}

/// <summary>A part of a disk that hangs without a time limit works again.</summary>
internal sealed record DiskResumeStep(int Node, DiskPart Part) : NodeStep(Node);

/// <summary>A part of a disk that hangs without a time limit completes the one job that waits, and hangs again.</summary>
internal sealed record DiskAdvanceStep(int Node, DiskPart Part) : NodeStep(Node);
