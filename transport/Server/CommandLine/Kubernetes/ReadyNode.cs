using System.Globalization;

namespace DEngine.Server.CommandLine.Kubernetes;

/// <summary>The status that a ready node reports in its metrics, which can be read without a certificate or credentials.</summary>
/// <param name="Voters">The number of voters, as far as the node knows.</param>
/// <param name="IsLeader">Whether the node is the leader.</param>
internal sealed record ReadyNode(int Voters, bool IsLeader)
{
    /// <returns>The node's status, or null if it does not respond or is not ready.</returns>
    public static async Task<ReadyNode?> AskAsync(HttpClient http, Uri metrics, CancellationToken cancellationToken)
    {
        string[] lines;
        try
        {
            lines = (await http.GetStringAsync(metrics, cancellationToken).ConfigureAwait(false)).Split('\n');
        }
        catch (Exception silent) when (silent is HttpRequestException || (silent is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            return null;
        }

        return Gauge("dengine_is_ready") == 1 && Gauge("dengine_voters") is { } voters ? new ReadyNode(voters, Gauge("dengine_is_leader") == 1) : null;

        int? Gauge(string name) =>
            int.TryParse(Array.Find(lines, line => line.Split('{', ' ')[0] == name)?.Split(' ')[^1], CultureInfo.InvariantCulture, out int value)
                ? value
                : null;
    }
}
