using System.Text.Json.Serialization;
using System.Text.Unicode;
using DEngine.Load;

namespace DEngine.Server.Http;

/// <summary>The response to <c>GET /top</c>, which describes the load of the whole cluster.</summary>
/// <param name="Seconds">The interval over which the rates are averaged.</param>
/// <param name="IsEstimate">Whether the rates are estimated from samples.</param>
/// <param name="Nodes">The members that can have clients.</param>
/// <param name="Total">The total of the nodes that responded.</param>
/// <param name="Callers">The heaviest callers, in descending order of <see cref="TopRates.Share"/>.</param>
/// <param name="Prefixes">The heaviest prefixes, in descending order of share. A prefix's figures include those of longer prefixes.</param>
/// <param name="Data">The size of the stored data, or null if no node that responded stores keys.</param>
/// <param name="Held">The resources that owners hold, or null if no node has reported any.</param>
internal sealed record TopResponse(
    double Seconds, bool IsEstimate, TopNode[] Nodes, TopRates Total, TopCaller[] Callers, TopPrefix[] Prefixes, TopData? Data, TopHeld? Held = null)
{
    /// <summary>The number of rows that are selected by requests, bytes, time and errors. A row that is selected by several measures appears once.</summary>
    private static readonly (Func<Tally, double> Of, int RowsMax)[] Measures =
        [(tally => tally.Count, 8), (tally => tally.Bytes, 5), (tally => tally.Seconds, 3), (tally => tally.Errors, 3)];

    public static TopResponse Of(IReadOnlyList<(EngineMember Member, NodeLoad? Load, string? Problem)> nodes)
    {
        NodeLoad[] loads = [.. nodes.Select(node => node.Load).OfType<NodeLoad>()];
        PrefixTree keys = new();
        foreach (NodeLoad load in loads) keys.Add(load.Keys);
        CallerLoad[] callers = [.. loads.SelectMany(load => load.Callers).GroupBy(caller => (caller.User, caller.Address)).Select(Sum)];
        IEnumerable<CallerLoad> heavyCallers =
            Measures.SelectMany(
                measure => callers.Where(caller => measure.Of(caller.Tally) > 0).OrderByDescending(caller => measure.Of(caller.Tally)).Take(measure.RowsMax));
        IEnumerable<PrefixTally> heavyPrefixes = Measures.SelectMany(measure => keys.Heaviest(measure.Of, measure.RowsMax));
        DataSizes? sizes = loads.Select(load => load.Data).FirstOrDefault(data => data is not null);
        return new(
            Math.Round(loads.Select(load => load.Seconds).DefaultIfEmpty().Max()),
            loads.Any(load => load.IsEstimate),
            [.. nodes.Select(node => new TopNode(node.Member.Id, node.Member.Address,
                node.Load is null ? null : RatesOf(node.Load.Keys.Total), node.Problem, TopUse.Of(node.Load?.Held)))],
            RatesOf(keys.Total),
            InOrder(heavyCallers.Distinct().Select(caller => new TopCaller(caller.User, caller.Address, RatesOf(caller.Tally), caller.Addresses)),
                row => row.PerSecond),
            InOrder(heavyPrefixes.Distinct().Select(row => new TopPrefix(TopKeys.Of(row), RatesOf(row.Tally))), row => row.PerSecond),
            sizes is null ? null : TopData.Of(sizes),
            TopHeld.Of([.. loads.Select(load => load.Held).OfType<NodeHoldings>()], sizes));

        TopRates RatesOf(Tally tally) => TopRates.Of(tally, keys.Total);
    }

    private static T[] InOrder<T>(IEnumerable<T> rows, Func<T, TopRates> ratesOf) =>
        [.. rows.OrderByDescending(row => ratesOf(row).Share).ThenByDescending(row => ratesOf(row).Requests)];

    private static CallerLoad Sum(IGrouping<(string? User, string? Address), CallerLoad> alike)
    {
        Tally sum = new();
        foreach (CallerLoad caller in alike) sum.Add(caller.Tally);
        return new(alike.Key.User, alike.Key.Address, sum, CallerLoad.AddressesOf(alike.Key.User, alike.SelectMany(caller => caller.Addresses ?? [])));
    }
}

/// <summary>A load, as rates per second.</summary>
/// <param name="Requests">The number of completed requests.</param>
/// <param name="Bytes">The bytes of requests, responses and events.</param>
/// <param name="Errors">The number of failed requests.</param>
/// <param name="Mostly">The method that accounts for the largest part of the <paramref name="Measure"/>.</param>
/// <param name="Seconds">The total time that the requests took.</param>
/// <param name="Measure">The measure in which this load has its largest share: "bytes", "time" or "requests".</param>
/// <param name="Share">This load's share of the cluster's total for that measure, from 0 to 1.</param>
/// <param name="ErrorKinds">The errors by outcome, the most frequent first, or null if there are none.</param>
internal sealed record TopRates(
    double Requests, double Bytes, double Errors, string? Mostly, double Seconds = 0, string? Measure = null, double Share = 0, TopError[]? ErrorKinds = null)
{
    public static TopRates Of(Tally tally, Tally total)
    {
        // If shares are equal, the first measure wins, so a lone caller is described by the method that transfers most of its bytes.
        (string Name, double Share, Dictionary<string, double>? Methods)[] measures =
        [
            ("bytes", ShareOf(tally.Bytes, total.Bytes), tally.MethodBytes), ("time", ShareOf(tally.Seconds, total.Seconds), tally.MethodSeconds),
            ("requests", ShareOf(tally.Count, total.Count), tally.Methods),
        ];
        (string measure, double share, Dictionary<string, double>? methods) = measures.MaxBy(measure => measure.Share);
        return new(
            Math.Round(tally.Count, 2), Math.Round(tally.Bytes, 2), Math.Round(tally.Errors, 2),
            (methods ?? tally.Methods)?.OrderByDescending(method => method.Value).FirstOrDefault().Key, Math.Round(tally.Seconds, 6), measure, share,
            tally.ErrorKinds?.OrderByDescending(kind => kind.Value).Select(kind => new TopError(kind.Key, Math.Round(kind.Value, 2))).ToArray());

        static double ShareOf(double part, double whole) => whole > 0 ? Math.Round(part / whole, 3) : 0;
    }
}

/// <summary>The number of requests per second that failed with one outcome.</summary>
internal sealed record TopError(string Kind, double Errors);

/// <summary>A member, with its load or with the reason why that is missing.</summary>
internal sealed record TopNode(uint Id, string Address, TopRates? PerSecond, string? Problem, TopUse? Held = null);

/// <summary>The load of a user, with its addresses, or of an address whose requests are unauthenticated.</summary>
internal sealed record TopCaller(string? User, string? Address, TopRates PerSecond, string[]? Addresses = null);

/// <summary>The keys that a row covers: a prefix, or a single key. Bytes that are not valid UTF-8 are in base64, which the encoding then indicates.</summary>
internal sealed record TopKeys(string? Prefix, string? Key, string? Encoding)
{
    public static TopKeys Of(PrefixTally row)
    {
        byte[] bytes = System.Text.Encoding.Latin1.GetBytes(row.Prefix);
        (string text, string? encoding) = Utf8.IsValid(bytes) ? (System.Text.Encoding.UTF8.GetString(bytes), null) : (Convert.ToBase64String(bytes), "base64");
        return row.IsKey ? new(null, text, encoding) : new(text, null, encoding);
    }
}

internal sealed record TopPrefix(TopKeys Keys, TopRates PerSecond);

internal sealed record TopSize(TopKeys Keys, long Count, long Bytes);

/// <inheritdoc cref="DataSizes"/>
internal sealed record TopData(long Count, long Bytes, bool IsEstimate, TopSize[] Prefixes)
{
    public static TopData Of(DataSizes sizes) => new(sizes.Keys, sizes.Bytes, sizes.IsEstimate,
        [.. sizes.Prefixes.Select(row =>
            new TopSize(TopKeys.Of(row), Math.Min(sizes.Keys, (long)Math.Round(row.Tally.Count)), Math.Min(sizes.Bytes, (long)Math.Round(row.Tally.Bytes))))]);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(TopResponse))]
[JsonSerializable(typeof(NodeLoad))]
internal sealed partial class TopJson : JsonSerializerContext;
