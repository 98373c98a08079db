using System.Net;
using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Core.Members;
using DEngine.Network.Peers;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Runtime.Tests;

namespace DEngine.Network.Tests;

/// <summary>Slow name servers, names with several addresses, and wildcards.</summary>
public sealed class AddressTests
{
    private static readonly IPAddress Second = IPAddress.Parse("127.0.0.2");
    private static readonly ConnectionOptions Patient = new() { ConnectTimeout = TestWait.Long };

    [Fact]
    public async Task A_DNS_lookup_that_outlasts_the_connect_timeout_is_reported_and_its_result_is_used()
    {
        using Socket listener = TcpPort.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        using var response = new SemaphoreSlim(0);
        int lookups = 0;
        var options = new TransportOptions
        {
            ConnectTimeout = TimeSpan.FromMilliseconds(450),
            Names = new NameResolver(_ => Interlocked.Increment(ref lookups) == 1 && response.Wait(TestWait.Long) ? [IPAddress.Loopback] : []),
        };
        var observer = new PeerNetworkTests.Observer();
        await using var network = new PeerNetwork(new HandshakeIdentity { ClusterId = "test", Node = new NodeId(1) }, options, observer, _ => { });
        network.SetRoutes([new PeerRoute(new NodeId(2), [$"node2.test:{((IPEndPoint)listener.LocalEndPoint!).Port}"])]);
        network.Start();

        await TestWait.UntilAsync(() => !observer.Reasons.IsEmpty);
        Assert.Contains("DNS lookup of its name", observer.Reasons.Single(), StringComparison.Ordinal);
        response.Release();
        (await listener.AcceptAsync().WaitAsync(TestWait.Long)).Dispose();
    }

    [Fact]
    public async Task A_name_whose_first_address_is_silent_is_reached_at_the_second()
    {
        using Listeners listeners = Listeners.Open([IPAddress.Loopback, Second], 0);
        ConnectionOptions options = Patient with { Names = new NameResolver(_ => [IPAddress.Loopback, Second]) };

        (Socket socket, IPAddress responded) = await TcpDialer.DialAsync("two.test", listeners.Port, options, async (connected, lost) =>
        {
            IPAddress address = TcpSockets.SourceOf(connected);
            if (!address.Equals(Second)) await Task.Delay(Timeout.Infinite, lost);
            return address;
        }, CancellationToken.None).WaitAsync(TestWait.Long);

        socket.Dispose();
        Assert.Equal(Second, responded);
    }

    [Fact]
    public async Task A_name_that_cannot_be_resolved_is_reported_as_such_and_looked_up_again()
    {
        using Listeners listeners = Listeners.Open([IPAddress.Loopback], 0);
        bool isKnown = false;
        var names = new NameResolver(_ => isKnown ? [IPAddress.Loopback] : throw new SocketException((int)SocketError.TryAgain));

        SocketException error = await Assert.ThrowsAsync<SocketException>(() => ConnectAsync("late.test", listeners.Port, Patient with { Names = names }));
        Assert.Equal("its name cannot be resolved", TcpSockets.ReasonOf(error));
        isKnown = true;
        await TestWait.UntilAsync(() => names.ResolveAsync("late.test") is { IsFaulted: false });
        await ConnectAsync("late.test", listeners.Port, Patient with { Names = names });
    }

    [Theory]
    [InlineData("0.0.0.0")]
    [InlineData("[::]")]
    public async Task A_wildcard_address_is_dialled_as_this_machine(string host)
    {
        using Listeners listeners = Listeners.Open([IPAddress.Loopback], 0);
        using Stream stream = await TcpDialer.OpenStreamAsync(new DnsEndPoint(host, listeners.Port), Patient, CancellationToken.None);
        Assert.Equal(IPAddress.Loopback, TcpSockets.SourceOf(((NetworkStream)stream).Socket));
    }

    /// <summary>This is the tests' only listener that is not limited to loopback. It accepts and serves nothing.</summary>
    [Fact]
    public async Task The_IPv6_wildcard_also_listens_on_IPv4()
    {
        using Listeners listeners = Listeners.Open([IPAddress.IPv6Any], 0);
        using var client = new TcpClient(AddressFamily.InterNetwork);
        await client.ConnectAsync(IPAddress.Loopback, listeners.Port);
        Assert.True(client.Connected);
    }

    [Fact]
    public void A_name_is_listened_on_at_the_addresses_that_this_machine_has()
    {
        // Reserved for documentation, so no machine has it. It is only bound: nothing is sent there.
        IPAddress foreign = IPAddress.Parse("192.0.2.1");
        using Listeners listeners = Listeners.Open([foreign, IPAddress.Loopback], 0);

        Assert.Equal(SocketError.AddressAlreadyInUse,
            Assert.Throws<SocketException>(() => Listeners.Open([Second, IPAddress.Loopback], listeners.Port)).SocketErrorCode);
        Assert.Equal(SocketError.AddressNotAvailable, Assert.Throws<SocketException>(() => Listeners.Open([foreign], 0)).SocketErrorCode);
    }

    private static async Task ConnectAsync(string host, int port, ConnectionOptions options) =>
        await (await TcpDialer.OpenStreamAsync(new DnsEndPoint(host, port), options, CancellationToken.None)).DisposeAsync();
}
