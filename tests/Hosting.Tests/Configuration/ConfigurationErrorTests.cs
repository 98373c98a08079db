using DEngine.Configuration.Loading;

namespace DEngine.Hosting.Tests.Configuration;

public sealed class ConfigurationErrorTests : IDisposable
{
    private readonly ConfigurationDirectory _place = new();

    public void Dispose() => _place.Dispose();

    [Fact]
    public void All_mistakes_are_reported_together_in_the_order_of_the_file() => Assert.Equal(
        [
            "n1.toml:2: cluster.node_id: found 0, allowed: 1 to 4294967295",
            "n1.toml:3: cluster.listen_address: found \"nowhere\", allowed: HOST:PORT or [IPv6]:PORT, port 1 to 65535",
            "n1.toml:5: cluster.initial_cluster[0].role: found 7, allowed: \"voter\", 0 or \"follower\", 1 or \"candidate\", 2 or \"leader\", 3 or \"learner\"",
            "n1.toml:6: cluster.initial_cluster[1].id: found 1, allowed: a unique ID; cluster.initial_cluster[0] already has this ID",
            "n1.toml:6: cluster.initial_cluster[1].address: found \"127.0.0.1:9081\", allowed: a unique address; "
                + "cluster.initial_cluster[0] already has this address",
            "n1.toml:7: cluster.initial_cluster[2].adress: found an unknown name, allowed: the nearest known name is cluster.initial_cluster[2].address",
            "n1.toml:7: cluster.initial_cluster[2].address: found nothing, allowed: HOST:PORT or [IPv6]:PORT, port 1 to 65535 (required)",
            "n1.toml:10: raft.election.election_timeout_min: found 5, allowed: 10 to 60000 ms",
            "n1.toml:11: raft.election.timeout_max: found an unknown name, allowed: the nearest known name is raft.election.election_timeout_max",
            "n1.toml:12: raft.read_consistency.default_policy: found \"Lease\", allowed: \"LinearizableRead\", \"LeaseRead\", \"EventualConsistency\"",
            "n1.toml:13: raft.backpressure.max_pending_reads: found \"many\", allowed: an integer, 1 to 10000000 requests",
            "n1.toml:15: storage.log: found \"fast\", allowed: \"wal\", \"memory\", \"faster\"",
        ],
        _place.Errors("""
            [cluster]
            node_id = 0
            listen_address = "nowhere"
            initial_cluster = [
                { id = 1, address = "127.0.0.1:9081", role = 7 },
                { id = 1, address = "127.0.0.1:9081" },
                { id = 3, adress = "127.0.0.1:9083" },
            ]
            [raft]
            election.election_timeout_min = 5
            election.timeout_max = 10
            read_consistency.default_policy = "Lease"
            backpressure.max_pending_reads = "many"
            [storage]
            log = "fast"
            """));

    [Theory]
    [InlineData("election_timeout_min = 100", "n1.toml:8: raft.replication.rpc_append_entries_clock_in_ms: found 100 (the default), allowed: "
        + "less than half of raft.election.election_timeout_min (100 ms): at most 49 ms")]
    [InlineData("election_timeout_min = 100", "n1.toml:8: raft.read_consistency.lease_duration_ms: found 500 (the default), allowed: "
        + "less than raft.election.election_timeout_min (100 ms), allowing for 5% clock drift on each node: at most 90 ms")]
    [InlineData("election_timeout_max = 1000", "n1.toml:8: raft.election.election_timeout_min: found 1000 (the default), allowed: "
        + "less than raft.election.election_timeout_max (1000 ms)")]
    public void Conflicting_timeouts_are_reported_at_the_line_of_the_one_that_was_set(string line, string expected) =>
        Assert.Contains(expected, _place.Errors(_place.Cluster($"[raft.election]\n{line}")));

    [Theory]
    [InlineData(499, 904, true)]
    [InlineData(500, 904, false)]
    [InlineData(499, 905, false)]
    public void Heartbeat_and_lease_are_bounded_exactly(int heartbeat, int lease, bool isAllowed)
    {
        ConfigurationResult result = _place.Load(_place.Cluster(
            $"[raft]\nreplication.rpc_append_entries_clock_in_ms = {heartbeat}\nread_consistency.lease_duration_ms = {lease}"));
        Assert.Equal(isAllowed, result.Mistakes.Count == 0);
        Assert.Equal(isAllowed ? 0 : 1, result.Mistakes.Count);
    }

    [Theory]
    [InlineData("[cluster]\nnode_id = 9\nlisten_address = 'a:1'\ninitial_cluster = [{ id = 1, address = 'a:1' }]",
        "n1.toml:2: cluster.node_id: found 9, allowed: one of the IDs in cluster.initial_cluster: 1")]
    [InlineData("[cluster]\nnode_id = 1\nlisten_address = 'a:1'\ninitial_cluster = [{ id = 1, address = 'a:1', role = 3 }]",
        "n1.toml:4: cluster.initial_cluster: found learners only, allowed: at least one voter (role \"voter\")")]
    [InlineData("[cluster]\nnode_id = 1\nlisten_address = 'a:1'\ninitial_cluster = []", "n1.toml:4: cluster.initial_cluster: found [], allowed: "
        + "1 to 101 members such as { id = 1, address = \"127.0.0.1:9081\" }")]
    [InlineData("[cluster]\nnode_id = 1\nlisten_address = 'a:1'\ninitial_cluster = [7]",
        "n1.toml:4: cluster.initial_cluster[0]: found 7, allowed: { id = 1, address = \"127.0.0.1:9081\" }")]
    [InlineData("[cluster]\nnode_id = 1\nlisten_address = 'a:1'\ninitial_cluster = [{ id = 1, address = 'LOCALHOST:1' }, { id = 2, "
        + "address = 'localhost:1' }]",
            "n1.toml:4: cluster.initial_cluster[1].address: found \"localhost:1\", allowed: a unique address; "
                + "cluster.initial_cluster[0] already has this address")]
    public void An_inconsistent_member_list_gives_one_mistake(string cluster, string expected) =>
        Assert.Equal([expected], _place.Errors(WithDirectories(cluster)));

    [Theory]
    [InlineData("[raft.persistence]\nflush_policy = \"Sometimes\"", "n1.toml:8: raft.persistence.flush_policy: found \"Sometimes\", allowed: "
        + "\"Immediate\" or { Batch = { threshold = 100, interval_ms = 20 } }")]
    [InlineData("[raft.persistence]\nflush_policy = { Batch = { threshold = 0 } }",
        "n1.toml:8: raft.persistence.flush_policy.Batch.threshold: found 0, allowed: 1 to 1000000 entries")]
    [InlineData("[raft.persistence]\nflush_policy = { batch = { threshold = 5 } }", "n1.toml:8: raft.persistence.flush_policy.batch: "
        + "found an unknown name, allowed: the nearest known name is raft.persistence.flush_policy.Batch")]
    [InlineData("[raft.persistence]\nflush_policy = { Batch = 5 }", "n1.toml:8: raft.persistence.flush_policy.Batch: found 5, allowed: "
        + "a table, [raft.persistence.flush_policy.Batch]")]
    [InlineData("[tls]\nenable_tls = true", "n1.toml:8: tls.enable_tls: found true, allowed: true only with tls.server_certificate_path and "
        + "tls.certificate_authority_root_path; run `dengine certs init DIRECTORY HOST…` to create the files")]
    [InlineData("[tls]\nenable_mtls = true", "n1.toml:8: tls.enable_mtls: found true, allowed: true only with tls.enable_tls = true")]
    [InlineData("[storage]\nstate_machine = 'wal'", "n1.toml:8: storage.state_machine: found \"wal\", allowed: \"paged\", \"memory\", \"faster\", \"none\"")]
    [InlineData("[monitoring]\nprometheus_enabled = true\nprometheus_port = 9081",
        "n1.toml:9: monitoring.prometheus_port: found 9081, allowed: a port that cluster.listen_address does not use")]
    [InlineData("[monitoring]\nprometheus_enabled = 1", "n1.toml:8: monitoring.prometheus_enabled: found 1, allowed: true or false")]
    [InlineData("[raft]\nelection = 5", "n1.toml:8: raft.election: found 5, allowed: a table, [raft.election]")]
    [InlineData("[[raft]]\nelection.election_timeout_min = 5",
        "n1.toml:7: raft: found [{ election = { election_timeout_min = 5 } }], allowed: a table, [raft]")]
    [InlineData("[raft]\nfoo = 1", "n1.toml:8: raft.foo: found an unknown name, allowed: the nearest known name is raft.watch")]
    [InlineData("[election]\nelection_timeout_min = 500", "n1.toml:7: election: found an unknown name, allowed: the nearest known name is raft.election")]
    [InlineData("[raft]\nelection_timeout_min = 500", "n1.toml:8: raft.election_timeout_min: found an unknown name, allowed: "
        + "the nearest known name is raft.election.election_timeout_min")]
    [InlineData("[raft.batching]\n\"max_batch_size \" = 500", "n1.toml:8: raft.batching.\"max_batch_size \": found an unknown name, allowed: "
        + "the nearest known name is raft.batching.max_batch_size")]
    [InlineData("[raft.batching]\nmax_batch_size = 99999999999999",
        "n1.toml:8: raft.batching.max_batch_size: found 99999999999999, allowed: 1 to 100000 requests")]
    [InlineData("[raft.batching]\nmax_batch_size = 10.0", "n1.toml:8: raft.batching.max_batch_size: found 10.0, allowed: an integer, 1 to 100000 requests")]
    [InlineData("[raft]\nsnapshot = word", "n1.toml:8: syntax: found snapshot = word (column 12), allowed: TOML 1.1 (Unexpected token `word` for a value); "
        + "a string must be enclosed in straight quotes")]
    [InlineData("[raft]\n[raft]", "n1.toml:8: syntax: found a key or table that is already defined (column 1), allowed: one definition of each key and table")]
    [InlineData("[raft.batching]\nmax_batch_size = 07", "n1.toml:8: syntax: found max_batch_size = 07 (column 18), allowed: "
        + "TOML 1.1 (Unexpected leading zero (`0`) for integer `07`)")]
    public void One_mistake_gives_one_line(string rest, string expected) => Assert.Equal([expected], _place.Errors(_place.Cluster(rest)));

    [Theory]
    [InlineData("role = 3, status = 3", "status: found 3")]
    [InlineData("role = 4, status = 1", "role: found 4")]
    public void A_member_in_the_later_numbering_of_d_engine_gets_the_advice_to_use_names(string numbers, string found)
    {
        string error = Assert.Single(_place.Errors(_place.Cluster().Replace("9082\"", $"9082\", {numbers}", StringComparison.Ordinal)));
        Assert.Contains(found, error, StringComparison.Ordinal);
        Assert.EndsWith("replace every role and status number with its name", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("[network.data]\na = 1\n[network.control]\nb = 1", "network", "no equivalent setting; remove it")]
    [InlineData("[raft]\ncmd_channel_capacity = 1", "raft.cmd_channel_capacity", "no equivalent setting; remove it")]
    [InlineData("[raft.snapshot]\nsnapshots_dir = 's'", "raft.snapshot.snapshots_dir", "no equivalent setting; remove it")]
    [InlineData("[raft.persistence.flush_policy.Batch]\nidle_flush_interval_ms = 9",
        "raft.persistence.flush_policy.Batch.idle_flush_interval_ms", "interval_ms instead")]
    public void A_setting_that_only_d_engine_has_is_not_taken_for_a_typo(string rest, string field, string advice)
    {
        ConfigurationMistake error = Assert.Single(_place.Load(_place.Cluster(rest)).Mistakes);
        Assert.Equal((field, "a setting of d-engine that DEngine does not have", advice), (error.Field, error.Found, error.Allowed));
    }

    [Fact]
    public void A_missing_required_field_is_reported_at_its_table_or_at_the_top_of_the_file()
    {
        Assert.Equal(
            ["n1.toml:1: cluster.node_id: ", "n1.toml:1: cluster.listen_address: ", "n1.toml:1: cluster.initial_cluster: "],
            _place.Errors("").Select(UpToFound));
        Assert.Equal(
            ["n1.toml:3: cluster.node_id: ", "n1.toml:3: cluster.listen_address: ", "n1.toml:3: cluster.initial_cluster: "],
            _place.Errors("\n\n[cluster]").Select(UpToFound));
    }

    [Fact]
    public void A_field_that_may_be_in_an_unparsable_section_is_not_reported_as_missing() =>
        Assert.Equal(["n1.toml:1: syntax: "], _place.Errors("[?]\nnode_id = 1").Select(UpToFound));

    [Fact]
    public void A_missing_key_file_is_blamed_on_its_setting_even_if_its_path_begins_with_that_of_the_certificate()
    {
        string file = _place.Write("node.pem", "");
        ConfigurationResult result = _place.Load(_place.Cluster(
            $"[tls]\nenable_tls = true\ncertificate_authority_root_path = '{file}'\n"
            + $"server_certificate_path = '{file}'\nserver_private_key_path = '{file}.key'"));
        Assert.Equal("tls.server_private_key_path", Assert.Single(result.Mistakes).Field);
    }

    [Fact]
    public void A_directory_that_is_a_file_or_lies_in_one_is_a_mistake()
    {
        string file = _place.Write("taken", "");
        string text = _place.Cluster().Replace(_place.PathOf("db"), file, StringComparison.Ordinal)
            .Replace(_place.PathOf("logs"), file + "/logs", StringComparison.Ordinal);
        IReadOnlyList<ConfigurationMistake> errors = _place.Load(text).Mistakes;
        Assert.Equal([("cluster.db_root_dir", 5), ("cluster.log_dir", 6)], errors.Select(m => (m.Field, m.Line ?? 0)));
        Assert.Equal($"\"{file}\", a file", errors[0].Found);
        Assert.All(errors, m => Assert.Equal("a directory that this process can create and write to", m.Allowed));
    }

    [Theory]
    [InlineData("listen_address = \"127.0.0.1:9081\"", "listen_address = \"127.0.0.1:9999\"",
        "cluster.listen_address: this node listens on port 9999, but cluster.initial_cluster tells other nodes to connect to 127.0.0.1:9081; "
            + "this works only if that address is forwarded to this port")]
    [InlineData("127.0.0.1:9081\" }", "127.0.0.1:9081\", status = 1 }",
        "cluster.initial_cluster[0].status: only a learner can be promotable or read-only; member 1 is a voter, so it is treated as active")]
    [InlineData("listen_address = \"127.0.0.1:9081\"", "listen_address = \"[::]:9081\"",
        "cluster.listen_address: this node listens only on loopback instead of [::]:9081, because all members are on this machine. "
            + "To serve other machines, set cluster.secret (docs/operating/security.md)")]
    [InlineData("[storage]", "[storage]\nlog = \"memory\"",
        "storage.log: the in-memory log loses all votes and entries when the process exits; use it only for tests")]
    [InlineData("[storage]", "[raft.watch]\nevent_queue_size = 1000", "raft.watch.event_queue_size: has no effect in this version: "
        + "watches read directly from the history, without a queue")]
    public void A_valid_but_questionable_setting_gives_a_notice(string from, string to, string expected)
    {
        ConfigurationResult result = _place.Load(_place.Cluster("[storage]").Replace(from, to, StringComparison.Ordinal));
        Assert.Empty(result.Mistakes);
        Assert.Equal([expected], result.Notices);
    }

    private static string UpToFound(string line) => line[..line.IndexOf("found", StringComparison.Ordinal)];

    [Fact]
    public void An_application_needs_no_directory_for_text_logs()
    {
        File.WriteAllText(_place.PathOf("logs"), "a file in the way");
        File.WriteAllText(_place.PathOf("node.toml"), WithDirectories("""
            [cluster]
            node_id = 1
            listen_address = "127.0.0.1:9081"
            initial_cluster = [{ id = 1, address = "127.0.0.1:9081" }]
            """));
        ConfigurationResult loaded = DEngine.Engine.NodeOpener.Load(_place.PathOf("node.toml"));
        Assert.Empty(loaded.Mistakes);
        Assert.Empty(ConfigurationLoader.Check(loaded.Options!).Mistakes);
    }

    private string WithDirectories(string cluster) => $"{cluster}\ndb_root_dir = '{_place.PathOf("db")}'\nlog_dir = '{_place.PathOf("logs")}'";
}
