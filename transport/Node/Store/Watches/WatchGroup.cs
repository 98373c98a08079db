namespace DEngine.Store;

/// <summary>
/// The watches of one key or interval. While the dispatcher scans new changes, it records the matching ones here. At the end of the scan, each watch
/// is notified once, however many changes match.
/// </summary>
internal sealed class WatchGroup(KeyRange keys)
{
    private RevisionSpan _puts;
    private RevisionSpan _deletes;

    public KeyRange Keys => keys;

    public HashSet<OpenWatch> Watches { get; } = [];

    /// <returns>Whether it is the first change since <see cref="Notify"/>.</returns>
    public bool RecordChange(long revision, bool isDelete)
    {
        bool isFirst = _puts.IsEmpty && _deletes.IsEmpty;
        ref RevisionSpan noted = ref isDelete ? ref _deletes : ref _puts;
        noted = noted.Union(new RevisionSpan(revision, revision));
        return isFirst;
    }

    public void Notify()
    {
        foreach (OpenWatch watch in Watches)
        {
            KeyWatchOptions options = watch.Request.Options;
            watch.OnFound((options.SkipPuts ? default : _puts).Union(options.SkipDeletes ? default : _deletes));
        }

        (_puts, _deletes) = (default, default);
    }
}
