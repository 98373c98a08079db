using System.Collections;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace DEngine.Server.Tests.Etcd.Differential;

/// <summary>Maps each etcd revision to DEngine's. etcd's rise by 1 and DEngine's by any step, so only their order can agree.</summary>
internal sealed class RevisionMap
{
    private readonly List<long> _ours = [0, 1];

    /// <summary>The current revision, in etcd's numbering.</summary>
    public long Current => _ours.Count - 1;

    public static bool IsRevision(string field) => field.EndsWith("revision", StringComparison.Ordinal);

    /// <summary>Records the revisions of the two responses to one request. Returns false if only one of the stores has changed.</summary>
    public bool TryAdvance(long theirs, long ours)
    {
        if (theirs <= Current) return ours <= _ours[^1];
        if (ours <= _ours[^1]) return false;
        _ours.Add(ours);
        return true;
    }

    public long ToOurs(long theirs) => theirs <= 0 ? theirs : theirs <= Current ? _ours[(int)theirs] : _ours[^1] + theirs - Current;

    /// <summary>Returns etcd's revision for one of DEngine's, or null if the number is not one of them.</summary>
    public long? ToTheirs(long ours) => _ours.BinarySearch(ours) is >= 0 and int theirs ? theirs : null;

    /// <summary>Returns a copy of a request with DEngine's revisions.</summary>
    public T ToOurs<T>(T request)
        where T : IMessage
    {
        IMessage copy = request.Descriptor.Parser.ParseFrom(request.ToByteString());
        Translate(copy);
        return (T)copy;
    }

    private void Translate(IMessage message)
    {
        foreach (FieldDescriptor field in message.Descriptor.Fields.InFieldNumberOrder())
        {
            switch (field.Accessor.GetValue(message))
            {
                // For even past revisions, the read asks DEngine for the last number before the next change. It must return the same state.
                case long past and > 0 when message is Etcdserverpb.RangeRequest && field.Name == "revision" && past < Current && past % 2 == 0:
                    field.Accessor.SetValue(message, ToOurs(past + 1) - 1);
                    break;
                case long revision and > 0 when IsRevision(field.Name):
                    field.Accessor.SetValue(message, ToOurs(revision));
                    break;
                case IMessage inner:
                    Translate(inner);
                    break;
                case IList list:
                    foreach (IMessage item in list.OfType<IMessage>()) Translate(item);
                    break;
            }
        }
    }
}
