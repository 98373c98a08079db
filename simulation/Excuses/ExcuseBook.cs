namespace DEngine.Simulation.Excuses;

/// <summary>The excuses that one run has needed. One is asked for only after its check has failed.</summary>
internal sealed class ExcuseBook
{
    private readonly SortedSet<Excuse> _taken = [];

    public IReadOnlyCollection<Excuse> Taken => _taken;

    /// <summary>Notes the excuse if it applies.</summary>
    public bool Take(Excuse excuse, bool applies = true)
    {
        if (applies) _taken.Add(excuse);
        return applies;
    }
}
