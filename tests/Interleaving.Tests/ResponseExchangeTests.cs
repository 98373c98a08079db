using DEngine.Network.Clients;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Frames;
using Xunit.Abstractions;

namespace DEngine.Interleaving.Tests;

public sealed class ResponseExchangeTests(ITestOutputHelper output)
{
    /// <summary>The loop keeps adding responses while earlier ones are being sent.</summary>
    [Fact]
    public void Each_response_is_sent_once_and_intact() => Interleavings.TryAll(output, "the loop and who writes answers", () =>
    {
        ResponseExchange<object, ExploredThreads> responses = New();
        int sent = 0;
        void Loop()
        {
            for (ulong id = 1; id <= 2; id++)
            {
                responses.Add(new ClientResult(id, CommandStatus.Applied, NodeId.None), default);
                responses.Wake();
            }
        }

        void Writer()
        {
            while (sent < 2)
            {
                ExploredThreads.Await(responses.WaitAsync());
                while (responses.Take(out int count) is { Length: > 0 } frames)
                {
                    byte[] before = frames.WrittenSpan.ToArray();
                    ThreadSet.Step("send");
                    Assert.Equal(before, frames.WrittenSpan);
                    sent += count;
                }
            }
        }

        return new Trial([Loop, Writer], () => Assert.Equal(2, sent));
    });

    /// <summary>Only one request may be in flight here, so the next one is read when the response to the previous one has been sent.</summary>
    [Fact]
    public void A_request_is_read_when_there_is_capacity() => Interleavings.TryAll(output, "who reads requests and who writes answers", () =>
    {
        ResponseExchange<object, ExploredThreads> responses = New();
        int underWay = 0;
        void Reader()
        {
            for (int i = 0; i < 2; i++)
            {
                while (!responses.HasCapacity) ExploredThreads.Await(responses.WaitForCapacityAsync());
                responses.OnRequest();
                Assert.Equal(1, ++underWay);
            }
        }

        void Writer()
        {
            for (int i = 0; i < 2; i++)
            {
                ThreadSet.Step("answer", () => underWay > 0);
                underWay--;
                responses.OnSent(1);
            }
        }

        return new Trial([Reader, Writer], () => Assert.True(responses.HasCapacity));
    });

    /// <summary>The connection breaks while the reader waits for capacity, or the writer waits for work. The waiting task must end.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void No_task_keeps_waiting_on_a_closed_connection(bool isReading) =>
        Interleavings.TryAll(output, isReading ? "a reader and an end" : "a writer and an end", () =>
    {
        ResponseExchange<object, ExploredThreads> responses = New();
        responses.OnRequest();
        void Wait()
        {
            while (!responses.IsClosed) ExploredThreads.Await(isReading ? responses.WaitForCapacityAsync() : responses.WaitAsync());
        }

        return new Trial([Wait, responses.Close], () => { });
    });

    private static ResponseExchange<object, ExploredThreads> New() => new(FrameFormat.ClientFrameBytesMax, 1);
}
