using System.Text.Json.Serialization;
using System.Text.Unicode;
using DEngine.Load;

namespace DEngine.Server.Http;

/// <summary>The answer to <c>GET /top</c>: the load of the whole cluster.</summary>
/// <param name="Seconds">That the rates are averaged over.</param>
/// <param name="IsEstimate">The rates come from samples.</param>
/// <param name="Nodes">The members that can have clients.</param>
/// <param name="Total">Of the nodes that have answered.</param>
/// <param name="Callers">The most requests first.</param>
/// <param name="Prefixes">The most requests first. A prefix includes the longer ones.</param>
/// <param name="Data">Null: no node that has answered has keys.</param>
internal sealed record TopAnswer(double Seconds, bool IsEstimate, TopNode[] Nodes, TopRates Total, TopCaller[] Callers, TopPrefix[] Prefixes, TopData? Data)
{
    /// <summary>So many rows for the most requests, bytes and errors. A row that is among several of them is there once.</summary>
    private static readonly (Func<Tally, double> Of, int RowsMax)[] Measures = [(tally => tally.Count, 8), (tally => tally.Bytes, 5), (tally => tally.Errors, 3)];

    public static TopAnswer Of(IReadOnlyList<(EngineMember Member, NodeLoad? Load, string? Problem)> nodes)
    {
        NodeLoad[] loads = [.. nodes.Select(node => node.Load).OfType<NodeLoad>()];
        PrefixTree keys = new();
        foreach (NodeLoad load in loads) keys.Add(load.Keys);
        CallerLoad[] callers = [.. loads.SelectMany(load => load.Callers).GroupBy(caller => (caller.User, caller.Address), (name, alike) => new CallerLoad(name.User, name.Address, Sum(alike)))];
        IEnumerable<CallerLoad> heavyCallers =
            Measures.SelectMany(measure => callers.Where(caller => measure.Of(caller.Tally) > 0).OrderByDescending(caller => measure.Of(caller.Tally)).Take(measure.RowsMax));
        IEnumerable<PrefixTally> heavyPrefixes = Measures.SelectMany(measure => keys.Heaviest(measure.Of, measure.RowsMax));
        return new(
            Math.Round(loads.Select(load => load.Seconds).DefaultIfEmpty().Max()),
            loads.Any(load => load.IsEstimate),
            [.. nodes.Select(node => new TopNode(node.Member.Id, node.Member.Address, node.Load is null ? null : TopRates.Of(node.Load.Keys.Total), node.Problem))],
            TopRates.Of(keys.Total),
            [.. InOrder(heavyCallers, caller => caller.Tally).Select(caller => new TopCaller(caller.User, caller.Address, TopRates.Of(caller.Tally)))],
            [.. InOrder(heavyPrefixes, row => row.Tally).Select(row => new TopPrefix(TopKeys.Of(row), TopRates.Of(row.Tally)))],
            loads.Select(load => load.Data).FirstOrDefault(data => data is not null) is { } sizes ? TopData.Of(sizes) : null);
    }

    private static IEnumerable<T> InOrder<T>(IEnumerable<T> rows, Func<T, Tally> tallyOf) =>
        rows.Distinct().OrderByDescending(row => tallyOf(row).Count).ThenByDescending(row => tallyOf(row).Bytes);

    private static Tally Sum(IEnumerable<CallerLoad> callers)
    {
        Tally sum = new();
        foreach (CallerLoad caller in callers) sum.Add(caller.Tally);
        return sum;
    }
}

/// <summary>Requests, bytes and errors in a second, and the method of most requests.</summary>
internal sealed record TopRates(double Requests, double Bytes, double Errors, string? Mostly)
{
    public static TopRates Of(Tally tally) =>
        new(Math.Round(tally.Count, 2), Math.Round(tally.Bytes, 2), Math.Round(tally.Errors, 2), tally.Methods?.OrderByDescending(method => method.Value).FirstOrDefault().Key);
}

/// <summary>A member, with its load or with the reason why that is missing.</summary>
internal sealed record TopNode(uint Id, string Address, TopRates? PerSecond, string? Problem);

/// <summary>A user, or an address whose requests have no login.</summary>
internal sealed record TopCaller(string? User, string? Address, TopRates PerSecond);

/// <summary>The keys of a row: those with a prefix, or one key. Bytes that are no UTF-8 are in base64, which the encoding then says.</summary>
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
        [.. sizes.Prefixes.Select(row => new TopSize(TopKeys.Of(row), Math.Min(sizes.Keys, (long)Math.Round(row.Tally.Count)), Math.Min(sizes.Bytes, (long)Math.Round(row.Tally.Bytes))))]);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(TopAnswer))]
[JsonSerializable(typeof(NodeLoad))]
internal sealed partial class TopJson : JsonSerializerContext;
