using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Text;
using DEngine.Connection;
using DEngine.Server.CommandLine;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.CommandLine;

/// <summary>Nodes are reachable at the addresses that people write, and a command that cannot reach one reports why.</summary>
public sealed class ReachTests
{
    [Fact]
    public async Task A_cluster_of_wildcard_addresses_works_with_the_command_line_through_a_follower()
    {
        using var cluster = new RealCluster(RealCluster.Quick, nodes: 2);
        using RealNode first = StartWithWildcardMembers(cluster.Configure(1)), second = StartWithWildcardMembers(cluster.Configure(2));
        await cluster.PutAsync("k", "v");
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        await RealCluster.UntilAsync(async () =>
        {
            int leader = await cluster.LeaderAsync();
            int follower = 3 - leader;
            string wildcard = cluster.Addresses[follower - 1].Replace("127.0.0.1", "0.0.0.0", StringComparison.Ordinal);
            Session got = await Session.Run("get", "k", "--endpoints", wildcard);

            // This caller talks only to the follower, as it would through a tunnel.
            using HttpRequestMessage upgrade = new(HttpMethod.Post, $"http://{cluster.Addresses[follower - 1]}/upgrade") { Content = new StringContent("{}") };
            upgrade.Headers.Add("DEngine-Relay", "leader");
            using HttpResponseMessage relayed = await http.SendAsync(upgrade);
            return got.Out.Trim() == "v" && relayed.IsSuccessStatusCode
                && (await cluster.ViewOfAsync(follower)).GetProperty("members_seen_by").GetInt32() == leader;
        });
    }

    [Fact]
    public async Task An_admin_request_whose_leader_cannot_be_reached_names_that_address()
    {
        using Socket closed = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        using TcpListener follower = new(IPAddress.Loopback, 0);
        follower.Start();
        using CancellationTokenSource done = new();
        Task serving = RespondAsFollowerAsync(follower, $"{closed.LocalEndPoint}", done.Token);

        // On a starved machine the timeout may expire before the leader is tried.
        await RealCluster.UntilAsync(async () => (await Session.Run("upgrade", "--endpoints", $"{follower.LocalEndpoint}", "--timeout", "0.7")).Error
            .Contains($"only the leader can handle this request, and the leader at {closed.LocalEndPoint} refused the connection", StringComparison.Ordinal));
        await done.CancelAsync();
        await Task.WhenAny(serving);
    }

    [Fact]
    public async Task A_command_that_times_out_on_a_DNS_lookup_reports_that_cause()
    {
        var response = new TaskCompletionSource<IPAddress[]>();
        using ClusterClient client = new([new NodeAddress("slow.test", 9081)], TimeSpan.FromMilliseconds(600), _ => { })
        {
            Dialing = new ConnectionOptions { Names = new NameResolver(_ => response.Task.Result) },
        };
        await RealCluster.UntilAsync(async () => (await Assert.ThrowsAsync<UnreachableException>(() => client.GetAsync("/cluster", CancellationToken.None)))
            .Message.Contains("slow.test:9081 has a host name that was not resolved in time", StringComparison.Ordinal));
        response.SetResult([]);
    }

    [Fact]
    public async Task Both_ports_respond_at_every_address_of_localhost_even_after_leading_empty_lines()
    {
        using var cluster = new RealCluster(nodes: 1);
        int port = IPEndPoint.Parse(cluster.Addresses[0]).Port;
        int monitoring = FreePorts.Take(1)[0];
        using RealNode node = RealNode.Override(cluster.Configure(1),
            [$"cluster.listen_address=localhost:{port}", "monitoring.prometheus_enabled=true", $"monitoring.prometheus_port={monitoring}"]);
        await cluster.PutAsync("k", "v");
        Assert.Equal("v", (await Session.Run("get", "k", "--endpoints", $"[::]:{port}", "--timeout", "60")).Out.Trim());

        IPAddress[] addresses = await Dns.GetHostAddressesAsync("localhost");
        foreach (IPEndPoint endpoint in addresses.Where(IsOwn).SelectMany(address => new IPEndPoint[] { new(address, port), new(address, monitoring) }))
        {
            using TcpClient client = new(endpoint.AddressFamily);
            await client.ConnectAsync(endpoint);
            await client.GetStream().WriteAsync("\r\n\r\nGET /healthz HTTP/1.1\r\nHost: node\r\n\r\n"u8.ToArray());
            using StreamReader response = new(client.GetStream());
            Assert.Equal("HTTP/1.1 200 OK", await response.ReadLineAsync().WaitAsync(RealCluster.WaitLimit));
        }
    }

    [Fact]
    public async Task A_node_whose_address_is_not_there_yet_ends_with_a_code_after_which_systemd_restarts_it()
    {
        using var cluster = new RealCluster(nodes: 1);

        // Reserved for documentation, so no machine has it. It is only bound: nothing is sent there.
        using RealNode node = RealNode.Override(cluster.Configure(1), ["cluster.listen_address=192.0.2.1:9081", "cluster.insecure=true"]);
        Assert.Equal(ExitCode.Fatal, await node.WaitForExitAsync());
        await node.UntilOutputContainsAsync("an address that does not belong to this machine");
    }

    private static RealNode StartWithWildcardMembers(string config)
    {
        string file = config + ".toml";
        File.WriteAllText(file, File.ReadAllText(file).Replace(", address = \"127.0.0.1", ", address = \"0.0.0.0", StringComparison.Ordinal));
        return new RealNode(config);
    }

    /// <summary>A machine may have IPv6 switched off.</summary>
    private static bool IsOwn(IPAddress address) => NetworkInterface.GetAllNetworkInterfaces()
        .Any(card => card.GetIPProperties().UnicastAddresses.Any(own => own.Address.Equals(address)));

    /// <summary>Acts as a ready follower that does not relay requests, like one of an older release.</summary>
    private static async Task RespondAsFollowerAsync(TcpListener listener, string leader, CancellationToken cancellationToken)
    {
        string body = $$$"""{"error":"conflict","message":"ask the leader","leader":{"id":2,"address":"{{{leader}}}"}}""";
        byte[] request = new byte[4096];
        while (true)
        {
            using Socket socket = await listener.AcceptSocketAsync(cancellationToken);
            try
            {
                await socket.ReceiveAsync(request, cancellationToken);
                string status = request.AsSpan().StartsWith("GET"u8) ? "200 OK" : "409 Conflict";
                await socket.SendAsync(
                    Encoding.ASCII.GetBytes($"HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: {body.Length}\r\n\r\n{body}"), cancellationToken);
                while (await socket.ReceiveAsync(request, cancellationToken) > 0) continue;
            }
            catch (SocketException)
            {
                // The command has given up on this request.
            }
        }
    }
}
