using DEngine.Protocol.Messages;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.FrontEnds;

/// <summary>Helpers for the test cases in this folder, which run on every front end. Most format outcomes and responses as text.</summary>
internal static class Cases
{
    public const string Ok = "ok";

    /// <summary>The outcome that is used instead of an error code when the connection fails.</summary>
    public const string Unreachable = "unreachable";

    public static IReadOnlyList<FrontEnd> AllFrontEnds { get; } = Enum.GetValues<FrontEnd>();

    public static bool IsEtcd(this FrontEnd frontEnd) => frontEnd is FrontEnd.Grpc or FrontEnd.Gateway;

    /// <summary>A key, prefix or name that no other case has.</summary>
    public static string Fresh() => Guid.NewGuid().ToString("N")[..12];

    /// <summary><see cref="Ok"/>, or the error's code.</summary>
    public static async Task<string> OutcomeAsync(this Task call)
    {
        try
        {
            await call.WaitAsync(2 * RealCluster.WaitLimit);
            return Ok;
        }
        catch (DEngineException error)
        {
            return error.Code;
        }
    }

    /// <inheritdoc cref="OutcomeAsync(Task)"/>
    public static Task<string> OutcomeAsync<T>(this ValueTask<T> call) => call.AsTask().OutcomeAsync();

    public static async Task<(string Key, string Outcome)> WriteFreshKeyAsync(Func<string, Task> write)
    {
        string key = Fresh();
        return (key, await write(key).OutcomeAsync());
    }

    /// <summary>
    /// Writes through a native client, and writes another key if the outcome is unknown. The client retries a rejected write until its timeout. If the node
    /// has not responded to the last retry by then, as happens on a busy machine, the client cannot know that it was rejected too.
    /// </summary>
    public static async Task<(string Key, string Outcome)> WriteUntilAnsweredAsync(Func<string, Task> write)
    {
        // The limit ensures that a node that never gives a definite response fails the test, before it would step down as the leader.
        const int WritesMax = 4;
        for (int writes = 1; ; writes++)
        {
            (string Key, string Outcome) written = await WriteFreshKeyAsync(write);
            if (written.Outcome != ErrorCodes.UnknownOutcome || writes == WritesMax) return written;
        }
    }

    /// <summary>The entries as "a=1 b=2", without their prefix.</summary>
    public static string Show(this IEnumerable<KeyValueEntry> entries, string prefix) =>
        string.Join(' ', entries.Select(entry => $"{entry.KeyText[prefix.Length..]}={entry.ValueText}"));

    /// <inheritdoc cref="Show"/>
    public static async Task<string> ShowAsync(this IKeyValueClient store, string prefix) =>
        (await store.GetRangeAsync(KeyRange.Prefix(prefix))).Entries.Show(prefix);

    /// <summary>The four kinds of read, which need not share a path through the node.</summary>
    public static (string Name, Func<Task<string?>> ReadAsync)[] ReadsOf(this IKeyValueClient store, string key, ReadConsistency? consistency) =>
    [
        ("get", async () => (await store.GetAsync(key, consistency))?.ValueText),
        ("scan", async () => ValueOf((await store.ScanAsync(key, consistency: consistency)).Entries)),
        ("range", async () => ValueOf((await store.GetRangeAsync(KeyRange.Prefix(key), new() { Consistency = consistency })).Entries)),
        ("txn", async () => ValueOf((await store.CommitAsync(Txn.Do(Txn.Get(key)), consistency)).Responses[0].Entries)),
    ];

    private static string? ValueOf(IReadOnlyList<KeyValueEntry> entries) => entries.Select(entry => entry.ValueText).SingleOrDefault();
}
