using System.Globalization;
using System.Text;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Http;

namespace DEngine.Server.CommandLine.Cluster;

/// <summary>The tables of <c>dengine top</c>. A name comes last in its row, so that neither its length nor its script moves a column.</summary>
internal static class TopText
{
    private const int BarWidth = 10;
    private const double RestShareMin = 0.1;

    public static string Of(TopAnswer top)
    {
        StringBuilder text = new();
        string source = top.IsEstimate ? ", estimated from samples" : "";
        Line($"{Rate(top.Total.Requests)} requests/s, {Size(top.Total.Bytes)}/s and {Rate(top.Total.Errors)} errors/s over the last {top.Seconds} s{source}");
        Line(string.Join("   ", top.Nodes.Select(node => $"node {node.Id}: {(node.PerSecond is { } load ? $"{Rate(load.Requests)}/s" : "?")}")));
        foreach (TopNode node in top.Nodes.Where(node => node.Problem is not null)) Line($"NOT COUNTED: node {node.Id} at {Shown(node.Address)} {node.Problem}");

        int width = top.Callers.Select(row => row.PerSecond).Concat(top.Prefixes.Select(row => row.PerSecond)).Select(load => MethodOf(load).Length).Append(6).Max();
        Table("caller", top.Callers.Select(row => (row.PerSecond, row.User is { } user ? $"user {Shown(user)}" : Shown(row.Address ?? ""))));
        Table("keys", top.Prefixes.Select(row => (row.PerSecond, NameOf(row.Keys))));
        if (top.Total.Requests - ShownRequests(top) is var rest && rest > RestShareMin * top.Total.Requests)
            Line($"{Bar(rest, top.Total.Requests)}{Rate(rest),12}  name no key, or keys without a common prefix");
        if (top.Data is not { } data) return text.ToString();

        Line("");
        Line($"{Size(data.Bytes)} in {data.Count:N0} {(data.Count == 1 ? "key" : "keys")}{(data.IsEstimate ? ", by prefix estimated from a sample" : "")}");
        if (data.Prefixes.Length > 0) Line($"{"share",-BarWidth}{"",5}{"size",12}{"count",12}  keys");
        foreach (TopSize row in data.Prefixes) Line($"{Bar(row.Bytes, data.Bytes)}{Size(row.Bytes),12}{row.Count,12:N0}  {NameOf(row.Keys)}");
        return text.ToString();

        void Line(string line) => text.AppendLine(line);

        void Table(string title, IEnumerable<(TopRates Load, string Name)> rows)
        {
            if (!rows.Any()) return;
            Line("");
            Line($"{"share",-BarWidth}{"",5}{"requests/s",12}{"bytes/s",12}{"errors/s",10}  {"mostly".PadRight(width)}  {title}");
            foreach ((TopRates load, string name) in rows)
            {
                string errors = load.Errors == 0 ? "-" : Rate(load.Errors);
                Line($"{Bar(load.Requests, top.Total.Requests)}{Rate(load.Requests),12}{Size(load.Bytes),12}{errors,10}  {MethodOf(load).PadRight(width)}  {name}");
            }
        }
    }

    /// <summary>A method of etcd's API is known without its service.</summary>
    private static string MethodOf(TopRates load) => Shown(load.Mostly is ['/', ..] route ? route : load.Mostly?.Split('/')[^1] ?? "");

    /// <summary>A row that lies under another row's prefix is counted there too.</summary>
    private static double ShownRequests(TopAnswer top) => top.Prefixes
        .Where(row => !top.Prefixes.Any(other => !ReferenceEquals(other, row) && other.Keys.Prefix is not null && BytesOf(row.Keys).AsSpan().StartsWith(BytesOf(other.Keys))))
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

    private static string Size(double bytes)
    {
        int step = Math.Clamp((int)Math.Log(Math.Max(1, bytes), 1024), 0, 4);
        return step == 0 ? $"{bytes:0} B" : $"{bytes / Math.Pow(1024, step):0.0} {"KMGT"[step - 1]}iB";
    }
}
