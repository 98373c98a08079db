using Amazon.Runtime;
using Amazon.Runtime.Credentials;
using DEngine.Archive;
using DEngine.Platform;

namespace DEngine.S3;

/// <summary>Makes the S3 calls of one archive. It obtains clients and credentials on first use, retries a call a few times, and explains a failure.</summary>
internal sealed class S3Session(S3Address address, S3Limits limits) : IDisposable
{
    /// <summary>The pauses before a call's second and third attempts. S3 occasionally rejects a call that succeeds a moment later.</summary>
    private static readonly TimeSpan[] Pauses = [TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(1)];

    private readonly Lock _gate = new();
    private S3Clients? _clients;
    private Task<ImmutableCredentials>? _preparing;
    private volatile bool _hasSucceeded;
    private volatile bool _isDisposed;

    public S3Address Address => address;

    /// <summary>Runs a call with retries, and blocks until it completes. Every failure is thrown as an <see cref="S3Failure"/>.</summary>
    /// <param name="permission">The permission that the call needs, such as s3:PutObject.</param>
    /// <param name="call">The call, which may run several times.</param>
    /// <param name="retriesAfterTimeout">Whether to retry after an inactivity timeout too, because a failure would discard a lot of work.</param>
    public T Call<T>(string permission, Func<S3Clients, Task<T>> call, bool retriesAfterTimeout = false)
    {
        for (int attempt = 0; ; attempt++)
        {
            (S3Clients clients, ImmutableCredentials credentials) = Prepare();
            try
            {
                // The caller's thread may have a synchronization context.
                T response = Task.Run(() => call(clients)).GetAwaiter().GetResult();
                _hasSucceeded = true;
                return response;
            }
            catch (Exception error) when (error is not (S3Failure or OutOfMemoryException))
            {
                S3Failure failure = _isDisposed
                    ? Closed()
                    : S3Failure.OfCall(error, new S3CallContext(address.Bucket, clients, credentials, permission, limits.InactivityTimeout));
                failure.IsAfterSuccess = _hasSucceeded;
                bool isTransient = failure.Kind is S3FailureKind.Transient or S3FailureKind.Busy or S3FailureKind.Skewed
                    || (failure.Kind == S3FailureKind.Silent && retriesAfterTimeout);
                if (attempt == Pauses.Length || !isTransient) throw failure;
            }

            Thread.Sleep(Pauses[attempt]);
        }
    }

    /// <summary>Aborts the calls that are in progress.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _clients?.Dispose();
        }
    }

    private static S3Failure Closed() => new("The archive has been closed.");

    /// <summary>
    /// Returns the clients and the current credentials. The SDK caches credentials until they expire. Requesting them here puts a timeout on the wait, and
    /// distinguishes missing credentials from other failures.
    /// </summary>
    private (S3Clients Clients, ImmutableCredentials Credentials) Prepare()
    {
        if (OpenSsl.IsMissing) throw new S3Failure($"{OpenSsl.Needed("Signing a request to S3")}.");
        Task<ImmutableCredentials> preparing;
        lock (_gate)
        {
            if (_isDisposed) throw Closed();

            // A lookup that is still running is awaited again, so that hung lookups do not pile up.
            preparing = _preparing = _preparing is { IsCompleted: false } ? _preparing : Task.Run(PrepareAsync);
        }

        try
        {
            ImmutableCredentials credentials = preparing.WaitAsync(limits.InactivityTimeout).GetAwaiter().GetResult();
            return (_clients!, credentials);
        }
        catch (Exception error) when (error is not (S3Failure or OutOfMemoryException))
        {
            throw S3Failure.OfCredentials(error);
        }
    }

    private async Task<ImmutableCredentials> PrepareAsync()
    {
        if (_clients is null) Adopt(CreateClients());
        AWSCredentials source = await DefaultAWSCredentialsIdentityResolver.GetCredentialsAsync().ConfigureAwait(false);
        ImmutableCredentials credentials = await source.GetCredentialsAsync().ConfigureAwait(false);
        _clients!.SignWith(credentials);
        return credentials;
    }

    private S3Clients CreateClients()
    {
        try
        {
            return new S3Clients(address, limits);
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            throw S3Failure.OfSettings(error);
        }
    }

    private void Adopt(S3Clients clients)
    {
        lock (_gate)
        {
            _clients = clients;
            if (_isDisposed) clients.Dispose();
        }
    }
}
