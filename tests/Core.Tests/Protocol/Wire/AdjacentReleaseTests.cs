using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Greeting;

namespace DEngine.Core.Tests.Wire;

/// <summary>Only adjacent releases talk to each other. Releases up to 0.8 send no release number.</summary>
public sealed class AdjacentReleaseTests
{
    private static readonly ClientHello Client =
        HandshakeTests.PeerHello with { Role = ConnectionRole.Client, Sender = NodeId.None, Directory = default };

    [Theory]
    [InlineData(1, false)]
    [InlineData(4, false)]
    [InlineData(5, false)]
    [InlineData(8, true)]
    public void A_peer_without_a_release_number_is_accepted_only_if_it_supports_level_0_8(byte level, bool isAccepted)
    {
        DirectoryStamp stamp = HandshakeTests.PeerHello.Directory with { Incarnation = new Incarnation(3, 0x33, new FeatureLevel(0, level)) };
        ClientHello incoming = Parsed(HandshakeTests.PeerHello with { Directory = stamp, Release = ReleaseNumber.None });
        ServerHello response = HandshakeTests.Accepted with { Directory = stamp, Release = ReleaseNumber.None };

        Assert.Equal(StatusOf(isAccepted), HandshakePolicy.Answer(incoming, HandshakeTests.Own).Status);
        Assert.Equal(StatusOf(isAccepted), HandshakePolicy.Review(response, HandshakeTests.PeerHello).Status);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(4, false)]
    [InlineData(5, true)]
    public void A_client_or_node_without_a_release_number_needs_the_wire_version_of_0_8(ushort version, bool isAccepted)
    {
        ClientHello incoming = Parsed(Client with { VersionMax = version, Release = ReleaseNumber.None });
        ServerHello response = HandshakeTests.Accepted with { Version = version, Release = ReleaseNumber.None };

        Assert.Equal(StatusOf(isAccepted), HandshakePolicy.Answer(incoming, HandshakeTests.Own).Status);
        Assert.Equal(StatusOf(isAccepted), HandshakePolicy.Review(response, Client).Status);
    }

    [Fact]
    public void A_later_release_decides_for_itself() =>
        Assert.Equal(HandshakeStatus.Ok, HandshakePolicy.Answer(Parsed(Client with { Release = new ReleaseNumber(1, 0) }), HandshakeTests.Own).Status);

    [Fact]
    public void The_handshake_carries_the_release_of_the_build() =>
        Assert.Equal(typeof(Handshake).Assembly.GetName().Version!.ToString(2), Parsed(Client).Release.ToString());

    [Fact]
    public void A_mismatch_names_the_release_to_install()
    {
        Assert.EndsWith("install 0.8 or 0.9 there", ReleaseNumber.None.DescribeMismatch("the node"), StringComparison.Ordinal);
        Assert.EndsWith("install 0.11 here, or the release before it", new ReleaseNumber(0, 11).DescribeMismatch("the node"), StringComparison.Ordinal);
    }

    private static HandshakeStatus StatusOf(bool isAccepted) => isAccepted ? HandshakeStatus.Ok : HandshakeStatus.UnsupportedVersion;

    private static ClientHello Parsed(ClientHello hello)
    {
        byte[] bytes = new byte[Handshake.HelloBytesMax];
        Assert.Equal(HelloStatus.Ok, Handshake.Parse(bytes.AsSpan(0, Handshake.Write(bytes, hello)), out ClientHello? parsed, out _));
        return parsed!;
    }
}
