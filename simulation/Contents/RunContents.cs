using DEngine.Simulation.World;
using DEngine.Storage.Wal.Format;

namespace DEngine.Simulation.Contents;

/// <summary>How much of everything one run has had.</summary>
internal sealed class RunContents
{
    private readonly long[] _counts = new long[Enum.GetValues<Quantity>().Length];
    private bool _isSettled;

    public long this[Quantity quantity] => _counts[(int)quantity];

    /// <summary>What the judges do at the end of every run meets no fault, and is not counted. A loss is often accepted only then.</summary>
    public void OnSettled(SimulatedWorld world)
    {
        _isSettled = true;
        string[] members = [.. world.Checker.CommittedMemberships.Select(committed => committed.ToString())];
        Reach(Quantity.MemberChanges, members.Zip(members.Skip(1)).Count(step => step.First != step.Second));
    }

    public void Add(Quantity quantity)
    {
        if (!_isSettled || quantity is Quantity.AcceptedLosses or Quantity.Abandonments) _counts[(int)quantity]++;
    }

    public void Reach(Quantity quantity, long value) => _counts[(int)quantity] = Math.Max(this[quantity], value);

    /// <summary>Adds what can be read from the world when the run is over.</summary>
    public RunContents Finish(SimulatedWorld world)
    {
        Reach(Quantity.Nodes, world.Nodes.Length);
        Reach(Quantity.Entries, world.States.LastIndex);
        Reach(Quantity.Elections, world.Checker.Elections);
        Reach(Quantity.WrongStates, world.Divergence.WrongCount);
        for (long index = 1; index <= world.States.LastIndex; index++)
        {
            Reach(Quantity.Keys, world.States.At(index).Records.Count);
            Reach(Quantity.EntryBytes, world.States.EntryAt(index).Payload.Length);
        }

        foreach (string name in world.Nodes.ToArray().SelectMany(node => node.Disk.Shown()))
        {
            if (SegmentName.TryParse(name, out long sequence)) Reach(Quantity.Segments, sequence);
        }

        return this;
    }
}
