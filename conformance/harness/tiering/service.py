"""The lifecycle that the object stores have in common."""


class Service:
    """A server process, as a context manager."""

    def spawn(self):
        """Starts the process and returns it."""
        raise NotImplementedError

    def prepare(self):
        """Waits until the server is ready for use."""
        raise NotImplementedError

    def __enter__(self):
        self.process = self.spawn()
        try:
            self.prepare()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
