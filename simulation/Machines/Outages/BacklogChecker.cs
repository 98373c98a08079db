using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines.Outages;

/// <summary>
/// Checks two services that send each other numbered events ("parcels") through their event handlers. However long a handler is unavailable, the stored
/// events must use bounded memory, and each parcel must be applied once and in order (U14).
/// </summary>
internal sealed class BacklogChecker
{
    /// <summary>An upper bound on the size of one parcel.</summary>
    private const long ParcelBytes = 200;

    /// <summary>
    /// The maximum total size of the stored events. Each service is throttled at twice its event limit. One service may forward all its events to the other,
    /// and still count them until its progress is in the log.
    /// </summary>
    private long _bytesMax = 6 * RelayService.EventBytesMax;

    /// <summary>
    /// Raises the allowance for a new leader, which learns only from a handler's first command which service feeds which. Until then, a feeding service may
    /// fill twice its event limit again.
    /// </summary>
    public void OnNewLeader() => _bytesMax += 2 * RelayService.EventBytesMax;

    /// <summary>Raises the allowance for unapplied entries. A leader decides based on what it has applied, so each entry in flight may add a parcel.</summary>
    public void Allow(long entries) => _bytesMax += entries * ParcelBytes;

    /// <param name="bytes">The total size of the events of both services.</param>
    /// <param name="tallies">The states of the two services.</param>
    public void Check(long bytes, ReadOnlySpan<RelayService.Tally> tallies)
    {
        if (bytes > _bytesMax) throw new ViolationException($"OWN two services keep {bytes} bytes of events, but their bounds allow only {_bytesMax} (U14)");
        foreach (RelayService.Tally tally in tallies)
        {
            if (tally.Stray != 0) throw new ViolationException($"XO a service that has taken {tally.Taken} parcels applies parcel {tally.Stray} (U14)");
        }
    }
}
