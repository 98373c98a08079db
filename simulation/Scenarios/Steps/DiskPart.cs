namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>The part of a disk that a fault affects.</summary>
internal enum DiskPart : byte
{
    Whole,
    Log,
    Snapshots,
}

/// <summary>Resumes a part of a disk that is hanging indefinitely.</summary>
internal sealed record DiskResumeStep(int Node, DiskPart Part) : NodeStep(Node);

/// <summary>Lets an indefinitely hanging part of a disk complete the one job that is waiting, and then hang again.</summary>
internal sealed record DiskAdvanceStep(int Node, DiskPart Part) : NodeStep(Node);
