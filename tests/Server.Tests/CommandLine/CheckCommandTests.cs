using System.Net;
using System.Net.Sockets;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Tls;

namespace DEngine.Server.Tests.CommandLine;

public sealed class CheckCommandTests : IDisposable
{
    private const string WithPeer = """cluster.initial_cluster=[{ id = 1, address = "127.0.0.1:9081" }, { id = 2, address = "127.0.0.1:9082" }]""";

    private readonly ScratchDirectory _directory = new();
    private readonly TestCertificate _root = TestCertificate.Root("company");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_valid_configuration_passes_while_its_node_is_running_and_nothing_is_written()
    {
        using TcpListener running = new(IPAddress.Loopback, 0);
        running.Start();
        Write(_root.Node("node1"));
        string[] before = Directory.GetFileSystemEntries(_directory.Path, "*", SearchOption.AllDirectories);

        Session check = await CheckAsync(WithPeer, $"cluster.listen_address={running.LocalEndpoint}");

        Assert.Equal(0, check.ExitCode);
        Assert.Contains("presents the certificate \"CN=node1\"", check.Out, StringComparison.Ordinal);
        Assert.Contains("trusts every certificate that chains to \"CN=company\"", check.Out, StringComparison.Ordinal);
        Assert.Equal(before, Directory.GetFileSystemEntries(_directory.Path, "*", SearchOption.AllDirectories));
    }

    [Fact]
    public async Task A_node_on_loopback_with_a_remote_peer_passes_with_a_warning()
    {
        Write(_root.Node("node1"));

        string withRemotePeer = WithPeer.Replace("127.0.0.1:9082", "192.0.2.2:9081", StringComparison.Ordinal);
        Session check = await CheckAsync(withRemotePeer, "cluster.listen_address=127.0.0.1:9081");

        Assert.Equal(0, check.ExitCode);
        Assert.Contains("binds only to loopback", check.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Check_prints_the_same_errors_as_startup()
    {
        Write(_root.Node("node1"));
        await File.WriteAllTextAsync(PathOf("node.pem"), _root.Node("without its key").Pem);
        string[] wrong = ["raft.election.election_timeout_min=5", $"cluster.db_root_dir={PathOf("ca.pem")}", "cluster.no_such_field=1"];

        Session check = await CheckAsync(wrong);

        Assert.Equal((2, 4), (check.ExitCode, check.Error.Trim().Split('\n').Length));
        Assert.Contains($"tls.server_certificate_path: found that {PathOf("node.pem")} has no private key", check.Error, StringComparison.Ordinal);
        Assert.Equal(await Session.Run(["start", "--config", PathOf("n1.toml"), .. wrong]), check);
    }

    [Fact]
    public async Task A_directory_that_cannot_be_created_is_an_error()
    {
        Write(_root.Node("node1"));
        Session check = await CheckAsync($"cluster.log_dir={Path.Combine(PathOf("ca.pem"), "logs", "deeper")}");
        Assert.Equal(2, check.ExitCode);
        Assert.Contains($"{PathOf("ca.pem")} is a file", check.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_certificate_that_peers_would_reject_is_an_error_if_there_are_peers_and_an_expired_one_always_is()
    {
        Write(TestCertificate.Root("other").Client("ada"));
        Session withPeer = await CheckAsync(WithPeer, "cluster.listen_address=127.0.0.1:9081");
        Assert.Equal(2, withPeer.ExitCode);
        Assert.All(
            ["was issued by \"CN=other\"", "is not a member certificate", "has no host names"],
            fault => Assert.Contains($"the certificate in {PathOf("node.pem")} {fault}", withPeer.Error, StringComparison.Ordinal));

        Session alone = await CheckAsync();
        Assert.Equal(0, alone.ExitCode);
        Assert.Contains("no other node can join this one", alone.Error, StringComparison.Ordinal);

        Write(_root.Node("old", days: -1));
        Assert.Equal(2, (await CheckAsync()).ExitCode);
    }

    private Task<Session> CheckAsync(params string[] settings) => Session.Run(["check", "--config", PathOf("n1.toml"), .. settings]);

    private string PathOf(string name) => Path.Combine(_directory.Path, name);

    private void Write(TestCertificate node)
    {
        File.WriteAllText(PathOf("ca.pem"), _root.Pem);
        File.WriteAllText(PathOf("node.pem"), node.Pem + node.Alone.Key);
        File.WriteAllText(PathOf("n1.toml"), $$"""
            [cluster]
            node_id = 1
            listen_address = "127.0.0.1:0"
            initial_cluster = [{ id = 1, address = "127.0.0.1:0" }]
            db_root_dir = '{{PathOf("db")}}'
            log_dir = '{{PathOf("logs")}}'

            [tls]
            enable_tls = true
            certificate_authority_root_path = '{{PathOf("ca.pem")}}'
            server_certificate_path = '{{PathOf("node.pem")}}'
            """);
    }
}
