namespace DEngine.Network.Access;

/// <summary>
/// Counts failed logins by address and user, and by address alone, so that someone who guesses passwords does not lock the user out at other addresses. One
/// failure expires every few seconds. Not thread-safe.
/// </summary>
internal sealed class LoginThrottle
{
    public const int FailuresOfUserMax = 5, FailuresOfAddressMax = 50;

    private const int CountsMax = 10_000;

    private static readonly TimeSpan FailureDecayInterval = TimeSpan.FromSeconds(5);

    /// <summary>The time at which all failures of each key will have expired.</summary>
    private readonly Dictionary<(string Origin, string? User), TimeSpan> _clearAt = [];

    /// <summary>Returns the time until the next attempt is allowed. Zero or less means that it is allowed now.</summary>
    /// <remarks>
    /// The result is calculated as if the user had failed <paramref name="moreOfUser"/> more times, and the address <paramref name="moreOfAddress"/> more
    /// times.
    /// </remarks>
    public TimeSpan WaitOf(string origin, string user, TimeSpan now, int moreOfUser = 0, int moreOfAddress = 0) => TimeSpan.FromTicks(Math.Max(
        (ClearAt((origin, user), now) - now - ((FailuresOfUserMax - 1 - moreOfUser) * FailureDecayInterval)).Ticks,
        (ClearAt((origin, null), now) - now - ((FailuresOfAddressMax - 1 - moreOfAddress) * FailureDecayInterval)).Ticks));

    public void OnFailure(string origin, string user, TimeSpan now)
    {
        if (_clearAt.Count >= CountsMax)
        {
            foreach ((string, string?) key in _clearAt.OrderBy(static count => count.Value).Take(CountsMax / 2).Select(static count => count.Key).ToArray())
                _clearAt.Remove(key);
        }

        Count((origin, user));
        Count((origin, null));

        void Count((string, string?) key) => _clearAt[key] = ClearAt(key, now) + FailureDecayInterval;
    }

    private TimeSpan ClearAt((string, string?) key, TimeSpan now) => TimeSpan.FromTicks(Math.Max(now.Ticks, _clearAt.GetValueOrDefault(key).Ticks));
}
