using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using DEngine.Configuration;
using DEngine.Connection;
using DEngine.Engine;
using DEngine.Network;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>The names are resolved as on a Debian machine that is called "here". No test connects to any of the addresses.</summary>
public sealed class ListenReportTests
{
    private readonly NameResolver _names = new(host => host switch
    {
        "here" => [IPAddress.Parse("127.0.1.1")],
        "both" => [IPAddress.Parse("127.0.1.1"), IPAddress.Parse("192.0.2.1")],
        "there" => [IPAddress.Parse("192.0.2.2")],
        _ => throw new SocketException((int)SocketError.HostNotFound),
    });

    [Theory]
    [InlineData("here:9081", "there:9081", true)]
    [InlineData("here:9081", "unknown:9081", true)]
    [InlineData("127.0.0.1:9081", "192.0.2.2:9081", true)]
    [InlineData("here:9081", "here:9082", false)]
    [InlineData("127.0.0.1:9081", "0.0.0.0:9082", false)]
    [InlineData("both:9081", "there:9081", false)]
    [InlineData("0.0.0.0:9081", "there:9081", false)]
    [InlineData("unknown:9081", "there:9081", false)]
    public async Task Only_a_node_on_loopback_with_a_peer_on_another_machine_is_warned(string listen, string peer, bool isWarned) =>
        Assert.Equal(isWarned, await new ListenReport(ClusterOf(listen, peer), _names).PredictWarningAsync() is not null);

    [Fact]
    public async Task The_log_names_the_bound_address_and_the_remedy()
    {
        using Listeners listeners = Listeners.Open([IPAddress.Loopback], port: 0);
        using var loggers = new RecordingLoggers();

        await new ListenReport(ClusterOf("here:9081", "there:9081"), _names).LogAsync(listeners, loggers.CreateLogger("node"));

        Assert.Collection(
            loggers.LinesOf("node"),
            line => Assert.Contains("here:9081 is bound to 127.0.0.1", line, StringComparison.Ordinal),
            line => Assert.Matches("node 2 at there:9081, cannot connect.*/etc/hosts", line));
    }

    [Fact]
    public async Task An_embedded_node_logs_what_its_host_name_was_bound_to()
    {
        await using var cluster = new EngineCluster(1);

        await cluster.StartNodeAsync(1, options => options.Cluster.ListenAddress = $"localhost:{cluster.PortOf(1)}");

        await cluster.UntilLoggedAsync("(loopback only");
    }

    [Fact]
    public async Task A_node_with_a_wildcard_address_and_no_secret_listens_only_on_loopback()
    {
        await using var cluster = new EngineCluster(1);

        await cluster.StartNodeAsync(1, options => options.Cluster.ListenAddress = $"0.0.0.0:{cluster.PortOf(1)}");

        IEnumerable<IPEndPoint> listeners = IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners();
        Assert.Equal(IPAddress.Loopback, Assert.Single(listeners, listener => listener.Port == cluster.PortOf(1)).Address);
    }

    private static ClusterOptions ClusterOf(string listen, string peer) => new()
    {
        NodeId = 1,
        ListenAddress = listen,
        InitialCluster = [new ClusterMember { Id = 1, Address = listen }, new ClusterMember { Id = 2, Address = peer }],
    };
}
