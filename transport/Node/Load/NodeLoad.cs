using DEngine.Network.Requests;

namespace DEngine.Load;

/// <summary>The load from one user, or from one address whose requests are not authenticated. Either the user or the address is null.</summary>
internal sealed record CallerLoad(string? User, string? Address, Tally Tally, string[]? Addresses = null)
{
    private const int AddressesMax = 5;

    /// <summary>
    /// Returns the few addresses from which a user connects most often, the most frequent first. Returns null if there is no user, because the caller is then
    /// identified by its address.
    /// </summary>
    public static string[]? AddressesOf(string? user, IEnumerable<string> seen) => user is null ? null
        : [.. seen.CountBy(static address => address).OrderByDescending(static address => address.Value)
            .Take(AddressesMax).Select(static address => address.Key)];
}

/// <summary>The load per second that one node's clients have caused, averaged over the last few seconds. Nodes exchange this record.</summary>
/// <param name="Seconds">The length of the period that the average covers.</param>
/// <param name="IsEstimate">False if every request was counted.</param>
/// <param name="Callers">The load of each caller, in no particular order.</param>
/// <param name="Keys">The load by key prefix. Its total is that of the whole node, including requests that name no key.</param>
/// <param name="Data">The sizes of the stored data, or null if they were not requested or the node stores no keys.</param>
/// <param name="Held">The resources that callers hold, or null if they have not been counted.</param>
internal sealed record NodeLoad(
    double Seconds, bool IsEstimate, IReadOnlyList<CallerLoad> Callers, PrefixTree Keys, DataSizes? Data = null, NodeHoldings? Held = null)
{
    /// <summary>With more samples than this, callers and prefixes with a small share are left out, which keeps the message short.</summary>
    private const int SamplesKeptMax = 600;

    private const double ShareMin = 0.01;

    public static NodeLoad Of(LoadWindow window)
    {
        // Use at least one second, so that the first request after startup does not appear as a rate of thousands per second.
        double seconds = Math.Max(1, window.Duration.TotalSeconds);
        Dictionary<(string? User, string? Address), (Tally Tally, List<string> Origins)> callers = [];
        PrefixTree keys = new();
        Add(window.Requests, seconds, static (rate, method) => new Tally { Count = rate, Methods = method });
        Add(window.Bytes, seconds, static (rate, method) => new Tally { Bytes = rate, MethodBytes = method });
        Add(window.Ticks, seconds * TimeSpan.TicksPerSecond, static (rate, method) => new Tally { Seconds = rate, MethodSeconds = method });
        Add(window.Errors, seconds, static (rate, outcome) => new Tally { Errors = rate, ErrorKinds = outcome });

        bool isCut = window.Requests.Count + window.Bytes.Count + window.Errors.Count > SamplesKeptMax;
        keys.Prune(IsKept);
        CallerLoad[] kept =
        [
            .. callers.Where(caller => IsKept(caller.Value.Tally))
                .Select(static caller =>
                    new CallerLoad(caller.Key.User, caller.Key.Address, caller.Value.Tally, CallerLoad.AddressesOf(caller.Key.User, caller.Value.Origins))),
        ];
        return new(seconds, window.IsEstimate || isCut, kept, keys);

        bool IsKept(Tally tally) => !isCut || tally.Exceeds(ShareMin, keys.Total);

        void Add(List<LoadSample> samples, double divisor, Func<double, Dictionary<string, double>, Tally> tallyOf)
        {
            foreach (LoadSample sample in samples)
            {
                Tally amounts = tallyOf(sample.Weight / divisor, new() { [sample.Method] = sample.Weight / divisor });
                (string?, string?) name = (sample.User, sample.User is null ? sample.Origin : null);
                if (!callers.TryGetValue(name, out (Tally Tally, List<string> Origins) caller)) callers.Add(name, caller = (new Tally(), []));
                caller.Tally.Add(amounts);
                caller.Origins.Add(sample.Origin);
                keys.Add(sample.Key, amounts);
            }
        }
    }
}
