using System.Globalization;

namespace DEngine.Server.CommandLine.Kubernetes;

/// <summary>What a ready node says of itself in its metrics, which need neither a certificate nor a login.</summary>
/// <param name="Voters">How many members vote, as far as it knows.</param>
/// <param name="IsLeader">Whether it leads.</param>
internal sealed record ReadyNode(int Voters, bool IsLeader)
{
    /// <returns>Null: it does not answer, or is not ready.</returns>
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
            int.TryParse(Array.Find(lines, line => line.Split('{', ' ')[0] == name)?.Split(' ')[^1], CultureInfo.InvariantCulture, out int value) ? value : null;
    }
}
