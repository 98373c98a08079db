using DEngine.Network.Limits;
using Microsoft.AspNetCore.Http.Features;

namespace DEngine.Server.Http;

/// <summary>
/// Counts the open HTTP/2 calls per owner (a user, or the address of an unauthenticated client), and tracks the streams that can be evicted
/// when the call limit is reached. Counting a call usually takes no lock. Thread-safe.
/// </summary>
internal sealed class CallOwners
{
    private readonly Lock _gate = new();
    private readonly Dictionary<Owner, Holder> _holders = [];
    private int _sweepAt;

    /// <summary>Returns the number of open calls for each owner that has any.</summary>
    public Dictionary<Owner, int> Count()
    {
        lock (_gate) return _holders.Select(static pair => (pair.Key, pair.Value.Calls)).Where(static pair => pair.Calls > 0).ToDictionary();
    }

    /// <summary>Counts a call until <see cref="Holder.Remove"/> is called.</summary>
    /// <param name="owner">The call's owner.</param>
    /// <param name="weight">The number of calls that this call counts as.</param>
    /// <param name="last">The holder that was returned for an earlier call on the same connection, if any.</param>
    public Holder Add(Owner owner, int weight, Holder? last)
    {
        if (last is not null && last.Owner == owner && last.TryAdd(weight)) return last;
        lock (_gate)
        {
            if (_holders.Count >= _sweepAt) Sweep();
            if (!_holders.TryGetValue(owner, out Holder? holder)) _holders.Add(owner, holder = new Holder(owner));
            _ = holder.TryAdd(weight);
            return holder;
        }
    }

    /// <summary>Makes a counted call evictable until <see cref="RemoveStream"/> is called.</summary>
    public IHttpRequestLifetimeFeature AddStream(Holder holder, object connection, HttpContext context)
    {
        IHttpRequestLifetimeFeature stream = context.Features.GetRequiredFeature<IHttpRequestLifetimeFeature>();
        lock (_gate) holder.Streams.Add(connection, stream);
        return stream;
    }

    /// <summary>
    /// Removes a stream from eviction. Call it before the stream's request ends, because Kestrel reuses the feature object for the next request.
    /// </summary>
    public void RemoveStream(Holder holder, IHttpRequestLifetimeFeature stream)
    {
        lock (_gate) holder.Streams.Remove(stream);
    }

    /// <summary>
    /// Returns whether the owner with the most calls must yield to a new call. If so, the newest stream on that owner's connection with the most streams is
    /// aborted, so a leak in one process does not affect the owner's other processes. If the owner has no stream, its calls end by themselves, and its next
    /// calls are rejected.
    /// </summary>
    /// <param name="newcomer">The holder of the new call's owner, whose count already includes the new call.</param>
    /// <param name="weight">The weight of the new call.</param>
    /// <param name="beforeOwnStreams">Whether the new call takes priority over the streams of its own owner.</param>
    public bool TryEvictFor(Holder newcomer, int weight, bool beforeOwnStreams = false)
    {
        lock (_gate)
        {
            Holder largest = _holders.Values.MaxBy(static holder => holder.Calls)!;
            if (largest == newcomer ? !beforeOwnStreams : !Owner.MustGiveUpSlot(largest.Calls, newcomer.Calls - weight)) return false;
            if (largest.Streams.NewestOfLargest is not { } newest) return true;
            largest.Streams.Remove(newest);
            newest.Abort();
            return true;
        }
    }

    /// <summary>
    /// Aborts a stream by the rule of <see cref="TryEvictFor"/>, considering only owners that have a stream. Returns false if there is no stream.
    /// </summary>
    public bool TryEvictStream()
    {
        lock (_gate)
        {
            Holder? largest = _holders.Values.Where(static holder => holder.Streams.NewestOfLargest is not null).MaxBy(static holder => holder.Calls);
            if (largest?.Streams.NewestOfLargest is not { } newest) return false;
            largest.Streams.Remove(newest);
            newest.Abort();
            return true;
        }
    }

    private void Sweep()
    {
        foreach ((Owner owner, Holder holder) in _holders)
        {
            if (holder.TryRetire()) _holders.Remove(owner);
        }

        _sweepAt = 64 + (2 * _holders.Count);
    }

    /// <summary>The calls of one owner. A holder without calls can be retired, which removes it from the table so that it counts no more calls.</summary>
    internal sealed class Holder(Owner owner)
    {
        /// <summary>The weighted number of open calls. It is far below zero once the holder is retired.</summary>
        private int _calls;

        public Owner Owner => owner;

        public int Calls => Volatile.Read(ref _calls);

        /// <summary>The owner's evictable streams, by connection. Access it only under the lock.</summary>
        public Shares<object, IHttpRequestLifetimeFeature> Streams { get; } = new();

        /// <summary>Counts a call. Returns false if the holder is retired.</summary>
        public bool TryAdd(int weight) => Interlocked.Add(ref _calls, weight) > 0;

        public void Remove(int weight) => Interlocked.Add(ref _calls, -weight);

        /// <summary>Retires the holder. Returns false if it still has calls.</summary>
        public bool TryRetire() => Interlocked.CompareExchange(ref _calls, int.MinValue, 0) == 0;
    }
}
