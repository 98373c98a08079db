using System.Text.Json.Nodes;
using DEngine.Server.Tests.Etcd.Support;
using Etcdserverpb;
using Google.Protobuf;
using static DEngine.Server.Tests.Etcd.Differential.WatchStream;
using static Etcdserverpb.WatchCreateRequest.Types;

namespace DEngine.Server.Tests.Etcd.Differential;

/// <summary>
/// Sends the same random requests to a fresh etcd and a fresh DEngine, and collects the differences between their responses. Throughout,
/// "theirs" is etcd's and "ours" is DEngine's.
/// </summary>
internal sealed class Comparison : IDisposable
{
    private readonly Connection _etcd, _ours;
    private readonly Random _random;
    private readonly RevisionMap _revisions = new();
    private readonly RandomRequests _requests;
    private readonly List<StreamPair> _streams = [];
    private readonly List<string> _disagreements = [];

    public Comparison(Connection etcd, Connection ours, int seed)
    {
        (_etcd, _ours, _random) = (etcd, ours, new Random(seed));
        _requests = new(_random, _revisions);
    }

    public IReadOnlyList<string> Disagreements => _disagreements;

    /// <summary>How often each kind of request had each outcome at etcd.</summary>
    public SortedDictionary<string, int> Outcomes { get; } = new(StringComparer.Ordinal);

    private bool IsGrpc => _etcd is GrpcConnection;

    public async Task RunAsync(int steps)
    {
        try
        {
            for (int step = 0; step < steps; step++)
            {
                if (_random.Next(20) == 0) await (_streams.Count < 3 ? OpenStreamAsync() : CloseStreamAsync());
                IMessage request = _requests.Next();
                if (request is TxnRequest transaction && Differences.HasOverlookedOverlap(transaction)) continue;

                // A watch that is behind a compaction ends, so the progress of each watch must not be left to chance.
                if (request is CompactionRequest) await PrepareCompactionAsync();
                await AskAsync(request);
            }

            while (_streams.Count > 0) await CloseStreamAsync();
            await AskAsync(new RangeRequest { Key = Bytes.Of("\0"), RangeEnd = Bytes.Of("\0") });
        }
        catch (InvalidDataException error)
        {
            _disagreements.Add($"The run has ended early: {error.Message}");
        }
    }

    public void Dispose()
    {
        foreach (StreamPair pair in _streams) pair.Dispose();
    }

    private static long RevisionOf(JsonObject response) => Number((response["result"] ?? response)["header"]?["revision"]);

    private static string Shorten(string text) => text.Length <= 2500 ? text : text[..2500] + " ...";

    /// <summary>Sorts unordered lists, and replaces the values that differ between any two clusters. A missing field stays missing.</summary>
    private static JsonNode? Normalize(JsonNode? node, string name, Func<long, long?> revisionOf) => node switch
    {
        JsonObject fields => new JsonObject(fields.OrderBy(field => field.Key, StringComparer.Ordinal).Select(field => KeyValuePair.Create(
            field.Key,
            field.Key == "TTL" && Number(fields["grantedTTL"]) is > 0 and long granted && granted - Number(field.Value) is >= 0 and < 1800
                ? "running"
                : Normalize(field.Value, field.Key, revisionOf)))),
        JsonArray items when name is "keys" or "leases" =>
            new JsonArray([.. items.Select(item => item!.DeepClone()).OrderBy(item => item.ToJsonString(), StringComparer.Ordinal)]),
        JsonArray items => new JsonArray([.. items.Select(item => Normalize(item, name, revisionOf))]),
        _ when name is "cluster_id" or "member_id" or "raft_term" => $"{node?.GetValueKind()}",
        _ when RevisionMap.IsRevision(name) => revisionOf(Number(node)) is { } revision ? $"{revision}" : $"{node}, which is no revision",
        _ => node?.DeepClone(),
    };

    private async Task AskAsync(IMessage request)
    {
        IMessage translated = _revisions.ToOurs(TestedCluster.IsEtcd ? Differences.ForEtcd(request) : request);
        JsonObject[] responses = await Task.WhenAll(_etcd.CallAsync(Differences.ForEtcd(request)), _ours.CallAsync(translated));
        (JsonObject theirs, JsonObject ours) = (responses[0], responses[1]);
        bool isDone = theirs["code"] is null;
        if (request is LeaseGrantRequest { ID: 0 } && isDone && ours["code"] is null)
        {
            await RevokeChosenLeaseAsync(_etcd, theirs);
            await RevokeChosenLeaseAsync(_ours, ours);
        }

        long previous = _revisions.ToOurs(_revisions.Current);
        if (RevisionOf(ours) > previous) Differences.AdjustInnerHeaders(ours, RevisionOf(ours), previous);
        bool isInStep = _revisions.TryAdvance(RevisionOf(theirs), RevisionOf(ours));
        Count($"{request.Descriptor.Name}: {theirs["message"] ?? "done"}");
        Compare(request, theirs, ours);
        if (request is CompactionRequest compaction && isDone) _requests.Compacted = compaction.Revision;
        if (!isInStep) throw new InvalidDataException("only one of the stores has changed");
    }

    /// <summary>Revokes a lease whose id the store has chosen. The two stores choose different ids, so later responses would otherwise differ.</summary>
    private static async Task RevokeChosenLeaseAsync(Connection connection, JsonObject grant)
    {
        JsonObject revoked = await connection.CallAsync(new LeaseRevokeRequest { ID = Number(grant["ID"]) });
        bool mayHaveExpired = Number(grant["TTL"]) < 60;
        grant["ID"] = revoked["message"] is { } error && !mayHaveExpired ? error.DeepClone() : "chosen";
    }

    private void Compare(IMessage request, JsonObject theirs, JsonObject ours)
    {
        Differences.Adjust(theirs);
        if (TestedCluster.IsEtcd) Differences.Adjust(ours);
        string expected = Normalize(theirs, "", revision => revision)!.ToJsonString(), actual = Normalize(ours, "", _revisions.ToTheirs)!.ToJsonString();
        if (expected == actual || Differences.NamesOtherError(request, (string?)theirs["message"], (string?)ours["message"])) return;
        _disagreements.Add($"""
            {request.Descriptor.Name} {Shorten(Connection.Formatter.Format(request))} at revision {_revisions.Current}, compacted to {_requests.Compacted}
              etcd:    {Shorten(expected)}
              DEngine: {Shorten(actual)}
            """);
    }

    private void Count(string outcome, int times = 1) => Outcomes[outcome] = Outcomes.GetValueOrDefault(outcome) + times;

    private async Task OpenStreamAsync()
    {
        StreamPair pair = new(new(_etcd), new(_ours));
        _streams.Add(pair);
        for (int left = IsGrpc ? _random.Next(1, 4) : 1; left > 0; left--)
        {
            WatchCreateRequest watch = _requests.Watch();
            WatchRequest request = new() { CreateRequest = watch };
            JsonObject created = await pair.Theirs.AskAsync(request);
            Compare(request, created, await pair.Ours.AskAsync(_revisions.ToOurs(request)));
            Count($"Watch: {created["cancel_reason"] ?? "created"}");
            if (created["canceled"] is not null) continue;
            if (watch.StartRevision > 0 && watch.StartRevision < _requests.Compacted)
            {
                Compare(request, await pair.Theirs.NextNoticeAsync(), await pair.Ours.NextNoticeAsync());
                Count("Watch: compacted");

                // etcd keeps the id of such a watch taken.
                return;
            }

            pair.Watches.Add(Number(created["watch_id"]), watch);
        }
    }

    /// <summary>
    /// Waits until every watch has caught up, which its events show. A watch that filters out both puts and deletes has no events, and etcd
    /// catches up only every 100 ms. The stream of such a watch is therefore closed before the compaction.
    /// </summary>
    private async Task PrepareCompactionAsync()
    {
        while (_streams.Any(pair => pair.Watches.Values.Any(IsSilent))) await CloseStreamAsync();
        await CompareEventsAsync();

        static bool IsSilent(WatchCreateRequest watch) => watch.Filters.Contains(FilterType.Noput) && watch.Filters.Contains(FilterType.Nodelete);
    }

    private async Task CloseStreamAsync()
    {
        await CompareEventsAsync();
        using StreamPair pair = _streams[0];
        _streams.RemoveAt(0);
        foreach (long id in pair.Watches.Keys.Where(_ => IsGrpc))
        {
            WatchRequest cancel = new() { CancelRequest = new() { WatchId = id } };
            Compare(cancel, await pair.Theirs.AskAsync(cancel), await pair.Ours.AskAsync(cancel));
        }
    }

    /// <summary>
    /// Compares the watches' events. It first makes a change that every watch must report, after which no earlier event is in flight.
    /// </summary>
    private async Task CompareEventsAsync()
    {
        ByteString[] keys =
            [.. _streams.SelectMany(pair => pair.Watches.Values).Select(watch => watch.Key.IsEmpty ? Bytes.Of("\0") : watch.Key).Distinct()];
        if (keys.Length == 0) return;
        TxnRequest puts = new() { Success = { keys.Select(key => new RequestOp { RequestPut = new() { Key = key } }) } };
        await AskAsync(puts);
        await AskAsync(new TxnRequest { Success = { keys.Select(key => new RequestOp { RequestDeleteRange = new() { Key = key } }) } });
        await AskAsync(puts);
        foreach (StreamPair pair in _streams)
        {
            foreach ((long id, WatchCreateRequest watch) in pair.Watches)
            {
                long last = watch.StartRevision > _revisions.Current ? 0
                    : !watch.Filters.Contains(FilterType.Noput) ? _revisions.Current
                    : !watch.Filters.Contains(FilterType.Nodelete) ? _revisions.Current - 1
                    : 0;
                JsonObject events = await pair.Theirs.TakeEventsAsync(id, last);
                Count("Watch: events", events["events"]?.AsArray().Count ?? 0);
                Compare(watch, events, await pair.Ours.TakeEventsAsync(id, _revisions.ToOurs(last)));
            }
        }
    }

    private sealed record StreamPair(WatchStream Theirs, WatchStream Ours) : IDisposable
    {
        public SortedDictionary<long, WatchCreateRequest> Watches { get; } = [];

        public void Dispose()
        {
            Theirs.Dispose();
            Ours.Dispose();
        }
    }
}
