namespace DEngine.Server.Tests.Torture.Checking;

/// <summary>
/// Checks that a lease never ends early, that all its keys are deleted with it, and that it does not come back. A lease may end late. The
/// only limit is that it must be gone when the torture test ends.
/// </summary>
internal sealed class LeaseHistoryChecker
{
    /// <summary>The cluster counts in whole milliseconds.</summary>
    private static readonly TimeSpan Rounding = TimeSpan.FromMilliseconds(2);

    private readonly Dictionary<long, Lease> _leases = [];

    /// <summary>Records what a call implies about its lease's lifetime. Callers use a lease only after its grant was acknowledged.</summary>
    public void Admit(Call call)
    {
        if (call.Lease == 0) return;
        Lease lease = _leases[call.Lease] = _leases.GetValueOrDefault(call.Lease) ?? new Lease();
        if (call.Kind == CallKind.Revoke && call.Response.Outcome != Outcome.Refused && call.Began < lease.RevokedFrom) lease.RevokedFrom = call.Began;
        if (call.Response.Outcome != Outcome.Done) return;
        if (call.Kind is CallKind.Grant or CallKind.Renew && call.Began + call.Duration > lease.LivesUntil) lease.LivesUntil = call.Began + call.Duration;
    }

    /// <param name="call">A call that succeeded or was rejected.</param>
    /// <param name="state">The model at some time after the call's end.</param>
    public void Check(Call call, Model state)
    {
        Lease lease = _leases[call.Lease];
        bool isDone = call.Response.Outcome == Outcome.Done;
        if (isDone && call.Began > lease.GoneAt) throw Returned(call, lease);
        if (isDone ? call.Kind != CallKind.Revoke : call.Response.Text != ErrorCodes.LeaseNotFound) return;
        OnGone(lease, call.Ended, call);
        if (state.Rows.FirstOrDefault(row => row.Lease == call.Lease) is { } row)
            throw new WrongResponseException("a key outlives its lease", call, "no key", $"{row}");
    }

    public void OnWrite(Call writer)
    {
        if (writer.Lease != 0 && _leases[writer.Lease].AreKeysDeleted) throw Returned(writer, _leases[writer.Lease]);
    }

    public void OnKeysDeleted(long id, Observation sighting)
    {
        _leases[id].AreKeysDeleted = true;
        OnGone(_leases[id], sighting.SeenAt, sighting);
    }

    private static WrongResponseException Returned(Call call, Lease lease) =>
        new("a lease has returned", call, $"{ErrorCodes.LeaseNotFound}, as at {lease.GoneAt.TotalSeconds:0.000} s", "the lease exists");

    private static void OnGone(Lease lease, TimeSpan at, object evidence)
    {
        if (at < lease.GoneAt) lease.GoneAt = at;
        if (at < lease.RevokedFrom && at + Rounding < lease.LivesUntil)
            throw new WrongResponseException("a lease has ended early", evidence,
                $"it lives until {lease.LivesUntil.TotalSeconds:0.000} s", $"gone at {at.TotalSeconds:0.000} s");
    }

    private sealed class Lease
    {
        public TimeSpan LivesUntil { get; set; }

        public TimeSpan RevokedFrom { get; set; } = TimeSpan.MaxValue;

        public TimeSpan GoneAt { get; set; } = TimeSpan.MaxValue;

        public bool AreKeysDeleted { get; set; }
    }
}
