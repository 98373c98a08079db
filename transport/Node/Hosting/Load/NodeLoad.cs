using DEngine.Network.Requests;

namespace DEngine.Load;

/// <summary>The load of a user, or of an address whose requests have no login. One of the two is null.</summary>
internal sealed record CallerLoad(string? User, string? Address, Tally Tally);

/// <summary>What one node's clients have caused in a second, on average over the last ones. Nodes send it to each other.</summary>
/// <param name="Seconds">That it covers.</param>
/// <param name="IsEstimate">False: every request has been counted.</param>
/// <param name="Callers">In no order.</param>
/// <param name="Keys">Its total is the node's, with the requests that name no key.</param>
/// <param name="Data">Null: it was not asked for, or the node has no keys.</param>
internal sealed record NodeLoad(double Seconds, bool IsEstimate, IReadOnlyList<CallerLoad> Callers, PrefixTree Keys, DataSizes? Data = null)
{
    /// <summary>Beyond so many samples, callers and prefixes with a small share are left out, which keeps the message short.</summary>
    private const int SamplesKeptMax = 600;

    private const double ShareMin = 0.01;

    public static NodeLoad Of(LoadWindow window)
    {
        // The first request after a start is no rate of thousands.
        double seconds = Math.Max(1, window.Duration.TotalSeconds);
        Dictionary<(string? User, string? Address), Tally> callers = [];
        PrefixTree keys = new();
        foreach (LoadSample sample in window.Requests) Add(sample, new Tally { Count = sample.Weight / seconds, Methods = new() { [sample.Method] = sample.Weight / seconds } });
        foreach (LoadSample sample in window.Bytes) Add(sample, new Tally { Bytes = sample.Weight / seconds, Methods = new() { [sample.Method] = 0 } });
        foreach (LoadSample sample in window.Errors) Add(sample, new Tally { Errors = sample.Weight / seconds });

        bool isCut = window.Requests.Count + window.Bytes.Count + window.Errors.Count > SamplesKeptMax;
        keys.Prune(IsKept);
        CallerLoad[] kept = [.. callers.Where(caller => IsKept(caller.Value)).Select(static caller => new CallerLoad(caller.Key.User, caller.Key.Address, caller.Value))];
        return new(seconds, window.IsEstimate || isCut, kept, keys);

        bool IsKept(Tally tally) => !isCut || tally.Exceeds(ShareMin, keys.Total);

        void Add(LoadSample sample, Tally amounts)
        {
            (string?, string?) name = (sample.User, sample.User is null ? sample.Origin : null);
            if (!callers.TryGetValue(name, out Tally? caller)) callers.Add(name, caller = new Tally());
            caller.Add(amounts);
            keys.Add(sample.Key, amounts);
        }
    }
}
