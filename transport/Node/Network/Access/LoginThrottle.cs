namespace DEngine.Network.Access;

/// <summary>
/// Counts failed logins by address and user, and by address alone, so that a guesser does not lock the user out elsewhere. One failure is forgiven every few
/// seconds. One thread at a time.
/// </summary>
internal sealed class LoginThrottle
{
    public const int FailuresOfUserMax = 5, FailuresOfAddressMax = 50;

    private const int CountsMax = 10_000;

    private static readonly TimeSpan Forgiveness = TimeSpan.FromSeconds(5);

    /// <summary>When all failures will have been forgiven.</summary>
    private readonly Dictionary<(string Origin, string? User), TimeSpan> _clearAt = [];

    /// <summary>How long until the next attempt; zero or less: it may be made.</summary>
    /// <remarks>It counts as if the user and the address had failed so many more times.</remarks>
    public TimeSpan WaitOf(string origin, string user, TimeSpan now, int moreOfUser = 0, int moreOfAddress = 0) => TimeSpan.FromTicks(Math.Max(
        (ClearAt((origin, user), now) - now - ((FailuresOfUserMax - 1 - moreOfUser) * Forgiveness)).Ticks,
        (ClearAt((origin, null), now) - now - ((FailuresOfAddressMax - 1 - moreOfAddress) * Forgiveness)).Ticks));

    public void OnFailure(string origin, string user, TimeSpan now)
    {
        if (_clearAt.Count >= CountsMax)
        {
            foreach ((string, string?) key in _clearAt.OrderBy(static count => count.Value).Take(CountsMax / 2).Select(static count => count.Key).ToArray()) _clearAt.Remove(key);
        }

        Count((origin, user));
        Count((origin, null));

        void Count((string, string?) key) => _clearAt[key] = ClearAt(key, now) + Forgiveness;
    }

    private TimeSpan ClearAt((string, string?) key, TimeSpan now) => TimeSpan.FromTicks(Math.Max(now.Ticks, _clearAt.GetValueOrDefault(key).Ticks));
}
