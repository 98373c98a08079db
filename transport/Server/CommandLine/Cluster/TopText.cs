using System.Globalization;
using System.Text;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Http;

namespace DEngine.Server.CommandLine.Cluster;

/// <summary>
/// Formats the tables of <c>dengine top</c>. The name is last in each row, so that neither its length nor its writing system shifts a column.
/// </summary>
internal static class TopText
{
    private const int BarWidth = 10, ErrorKindsMax = 3;
    private const double RestShareMin = 0.1, CrowdedShare = 0.9;

    /// <param name="top">A node's response.</param>
    /// <param name="screen">The size of the screen that the text has to fit, or null to include every row.</param>
    public static string Of(TopResponse top, (int Columns, int Lines)? screen = null)
    {
        ScreenTables text = new();
        text.Add([.. Headlines(top)], []);

        int width = top.Callers.Select(row => row.PerSecond).Concat(top.Prefixes.Select(row => row.PerSecond))
            .Select(load => MethodOf(load).Length).Append(6).Max();
        double rest = top.Total.Requests - ShownRequests(top);
        Table("caller", [.. top.Callers.Select(row => Row(row.PerSecond, NameOf(row.User, row.Address, row.Addresses)))]);
        Table("keys", [
            .. top.Prefixes.Select(row => Row(row.PerSecond, NameOf(row.Keys))),
            .. rest > RestShareMin * top.Total.Requests
                ? (string[])[$"{100 * rest / top.Total.Requests,3:0}% requests{Rate(rest),8}  with no key, or with keys that share no prefix"]
                : [],
        ]);
        if (top.Held is { Owners.Length: > 0 } held)
        {
            text.Add(
                ["", $"{"connections",13}{"watches",9}{"calls",8}{"leases",8}{"idempotency",13}  owner"],
                held.Owners.Select(row => $"{Count(row.Connections),13}{Count(row.Watches),9}{Count(row.Calls),8}{Count(row.Leases),8}"
                    + $"{(row.IdempotencyBytes == 0 ? "-" : Size(row.IdempotencyBytes)),13}  {NameOf(row.User, row.Address, row.Addresses)}"));
        }

        if (top.Data is { } data)
        {
            string sum = $"{Size(data.Bytes)} in {data.Count:N0} {(data.Count == 1 ? "key" : "keys")}"
                + (data.IsEstimate ? "; sizes by prefix are estimated from a sample" : "");
            text.Add(
                data.Prefixes.Length == 0 ? ["", sum] : ["", sum, $"{"share",-BarWidth}{"",5}{"size",12}{"count",12}  keys"],
                data.Prefixes.Select(row => $"{Bar(row.Bytes, data.Bytes)}{Size(row.Bytes),12}{row.Count,12:N0}  {NameOf(row.Keys)}"));
        }

        return text.ToText(screen);

        void Table(string title, string[] rows)
        {
            if (rows.Length > 0)
                text.Add(["", $"{"largest share",-13}{"req/s",8}{"bytes/s",11}{"ms/s",7}{"err/s",7}  {"mostly".PadRight(width)}  {title}"], rows);
        }

        string Row(TopRates load, string name) => $"{100 * load.Share,3:0}% "
            + $"{load.Measure,-8}{Rate(load.Requests),8}{Size(load.Bytes),11}{Count(1000 * load.Seconds),7}{Count(load.Errors),7}"
            + $"  {MethodOf(load).PadRight(width)}  {name}";
    }

    private static IEnumerable<string> Headlines(TopResponse top)
    {
        yield return $"{Rate(top.Total.Requests)} requests/s, {Size(top.Total.Bytes)}/s and {Rate(top.Total.Errors)} errors/s over the last {top.Seconds} s"
            + (top.IsEstimate ? ", estimated" : "");
        yield return string.Join("   ", top.Nodes.Select(node => $"node {node.Id}: {(node.PerSecond is { } load ? $"{Rate(load.Requests)}/s" : "?")}"));
        if (top.Held is { } held) yield return $"{UseOf(held.Total)}, {held.Leases:N0} {(held.Leases == 1 ? "lease" : "leases")}";
        if (top.Total.ErrorKinds is { } kinds)
            yield return $"errors/s: {string.Join(", ", kinds.Take(ErrorKindsMax).Select(kind => $"{Rate(kind.Errors)} {Shown(kind.Kind)}{SourceOf(kind)}"))}";
        foreach (TopNode node in top.Nodes)
        {
            if (node.Problem is not null) yield return $"NOT COUNTED: node {node.Id} at {Shown(node.Address)} {node.Problem}";
            if (node.Held is { } use && (use.Connections >= CrowdedShare * use.ConnectionsMax || use.Watches >= CrowdedShare * use.WatchesMax))
                yield return $"CROWDED: node {node.Id} has {UseOf(use)}";
        }

        string SourceOf(TopError all) =>
            top.Callers.FirstOrDefault(row => row.PerSecond.ErrorKinds?.Any(own => own.Kind == all.Kind && own.Errors > all.Errors / 2) == true) is { } most
            ? $" ({NameOf(most.User, most.Address, addresses: null)})"
            : "";
    }

    private static string UseOf(TopUse use) => $"{use.Connections:N0} of {use.ConnectionsMax:N0} connections, {use.Watches:N0} of {use.WatchesMax:N0} watches";

    private static string NameOf(string? user, string? address, string[]? addresses) =>
        user is null ? Shown(address ?? "no owner") : $"user {Shown(user)}{(addresses is [_, ..] ? $" at {Shown(string.Join(", ", addresses))}" : "")}";

    /// <summary>Returns the most frequent method's name. An etcd API method is shown without its service, because it is recognizable without it.</summary>
    private static string MethodOf(TopRates load) => Shown(load.Mostly is ['/', ..] route ? route : load.Mostly?.Split('/')[^1] ?? "");

    /// <summary>
    /// Returns the request rate that the prefix rows cover. A row under another row's prefix is skipped, because it is already counted there.
    /// </summary>
    private static double ShownRequests(TopResponse top) => top.Prefixes
        .Where(row => !top.Prefixes.Any(
            other => !ReferenceEquals(other, row) && other.Keys.Prefix is not null && BytesOf(row.Keys).AsSpan().StartsWith(BytesOf(other.Keys))))
        .Sum(static row => row.PerSecond.Requests);

    private static string NameOf(TopKeys keys) => ScreenText.Show(BytesOf(keys)) + (keys.Prefix is null ? "" : "*");

    private static byte[] BytesOf(TopKeys keys) =>
        (keys.Prefix ?? keys.Key ?? "") is var name && keys.Encoding is null ? Encoding.UTF8.GetBytes(name) : Convert.FromBase64String(name);

    private static string Shown(string text) => ScreenText.Show(Encoding.UTF8.GetBytes(text));

    private static string Bar(double part, double whole)
    {
        double share = whole > 0 ? Math.Clamp(part / whole, 0, 1) : 0;
        int filled = (int)Math.Round(share * BarWidth);
        return $"{new string('█', filled)}{new string('·', BarWidth - filled)}{100 * share,4:0}%";
    }

    private static string Rate(double rate) => rate.ToString(rate < 10 ? "0.#" : "N0", CultureInfo.InvariantCulture);

    private static string Count(double count) => count == 0 ? "-" : Rate(count);

    private static string Size(double bytes)
    {
        int step = Math.Clamp((int)Math.Log(Math.Max(1, bytes), 1024), 0, 4);
        return step == 0 ? $"{bytes:0} B" : $"{bytes / Math.Pow(1024, step):0.0} {"KMGT"[step - 1]}iB";
    }
}
