namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>A one-way link between two nodes, which are given by their positions.</summary>
internal readonly record struct Link(int From, int To);

/// <summary>Links are cut for a while. Frames in transit on them are lost.</summary>
internal sealed record CutStep(IReadOnlyList<Link> Links, TimeSpan Duration) : Step
{
    public bool Equals(CutStep? other) => other is not null && Duration == other.Duration && Links.SequenceEqual(other.Links);

    public override int GetHashCode() => (int)Duration.Ticks ^ Links.Count;
}

/// <summary>Links hold back all frames for a while, and then release them.</summary>
internal sealed record ClogStep(IReadOnlyList<Link> Links, TimeSpan Duration) : Step
{
    public bool Equals(ClogStep? other) => other is not null && Duration == other.Duration && Links.SequenceEqual(other.Links);

    public override int GetHashCode() => (int)Duration.Ticks ^ Links.Count;
}

/// <summary>Every cut and every clog ends.</summary>
internal sealed record HealStep : Step;
