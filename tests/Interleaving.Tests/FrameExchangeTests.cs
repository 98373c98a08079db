using DEngine.Network.Peers;
using Xunit.Abstractions;

namespace DEngine.Interleaving.Tests;

public sealed class FrameExchangeTests(ITestOutputHelper output)
{
    /// <summary>Each frame is sent once, complete and in order, although the loop keeps appending while the sender runs.</summary>
    [Fact]
    public void Flushed_frames_are_sent_once_and_in_order() => Interleavings.TryAll(output, "a loop of two passes and a sender", () =>
    {
        var frames = new FrameExchange<ExploredThreads>(100, 100);
        var sent = new List<byte>();
        frames.TryOpen(frames.HandshakeNumber);
        void Loop()
        {
            for (byte pass = 1; pass <= 2; pass++)
            {
                frames.Append([pass]);
                frames.Flush();
            }
        }

        void Sender()
        {
            while (sent.Count < 2)
            {
                ExploredThreads.Await(frames.WaitAsync());
                while (frames.TryTake(out ReadOnlyMemory<byte> taken))
                {
                    byte[] before = taken.ToArray();
                    ThreadSet.Step("send");
                    Assert.Equal(before, taken.ToArray());
                    sent.AddRange(before);
                }
            }
        }

        return new Trial([Loop, Sender], () => Assert.Equal([1, 2], sent));
    });

    /// <summary>
    /// The receiver validates a frame against the handshake of its connection. Between two frames the node changes what it reports about its
    /// directory. The sender uses the current value in its handshake, and repeats the handshake when a new one is due.
    /// </summary>
    [Fact]
    public void No_frame_is_sent_under_a_handshake_other_than_its_own() => Interleavings.TryAll(output, "a loop that changes its greeting and a sender", () =>
    {
        var frames = new FrameExchange<ExploredThreads>(100, 100);
        byte reported = 1;
        var sent = new List<(byte Greeting, byte Frame)>();
        void Loop()
        {
            frames.Append([1]);
            ThreadSet.Step("say");
            reported = 2;
            frames.Renew();
            frames.Append([2]);
        }

        void Sender()
        {
            int due = frames.HandshakeNumber;
            ThreadSet.Step("greet");
            byte handshake = reported;
            if (!frames.TryOpen(due)) return;
            for (int i = 0; i < 2; i++)
            {
                frames.TryTake(out ReadOnlyMemory<byte> taken);
                sent.AddRange(taken.ToArray().Select(frame => (handshake, frame)));
            }
        }

        return new Trial([Loop, Sender], () => Assert.All(sent, each => Assert.Equal(each.Greeting, each.Frame)));
    });
}
