namespace DEngine.Simulation.Trials.Loops;

/// <summary>An entry of a model log, and with it all before it: two logs are the same if they end in the same link.</summary>
/// <param name="index">Of the entry.</param>
/// <param name="previous">Null: it stands for a snapshot, or for the origin.</param>
internal sealed class LogLink(long index, LogLink? previous)
{
    public long Index => index;

    public LogLink? Previous => previous;

    /// <summary>The log as far as an index; null: it does not have that.</summary>
    public LogLink? At(long wanted)
    {
        LogLink? link = this;
        while (link is not null && link.Index != wanted) link = link.Previous;
        return link;
    }
}
