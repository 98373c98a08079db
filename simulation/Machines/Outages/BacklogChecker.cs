using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines.Outages;

/// <summary>However long a handler is away, the events of two services take bounded memory, and each parcel is applied once and in its turn (U14).</summary>
internal sealed class BacklogChecker
{
    /// <summary>At least that of a parcel.</summary>
    private const long ParcelBytes = 200;

    /// <summary>Each service is held back at two bounds. One may pass all that it has on to the other, and still count it until its progress is in the log.</summary>
    private long _bytesMax = 6 * RelayService.EventBytesMax;

    /// <summary>A leader learns from a handler's first command which service feeds which. Until then a feeder may fill its own two bounds again.</summary>
    public void OnNewLeader() => _bytesMax += 2 * RelayService.EventBytesMax;

    /// <summary>A leader judges by what it has applied, so each entry that is on its way may add a parcel.</summary>
    public void Allow(long entries) => _bytesMax += entries * ParcelBytes;

    /// <param name="bytes">Of the events of both services.</param>
    /// <param name="tallies">Their states.</param>
    public void Judge(long bytes, ReadOnlySpan<RelayService.Tally> tallies)
    {
        if (bytes > _bytesMax) throw new ViolationException($"OWN two services keep {bytes} bytes of events, and their bounds explain {_bytesMax} (U14)");
        foreach (RelayService.Tally tally in tallies)
        {
            if (tally.Stray != 0) throw new ViolationException($"XO a service that has taken {tally.Taken} parcels applies parcel {tally.Stray} (U14)");
        }
    }
}
